import { expect, it, onTestFinished, vi } from 'vitest';
import { openTables } from '../../cluster/records/tables.fixture.js';
import type { UserRecord } from '../../database/tables/users-table.js';
import { LoginLimits, type Guesser } from './login-limits.js';
import { PasswordChecks, type PasswordChecksDeps } from './password-checks.js';
import { PasswordHasher } from './password-hasher.js';

const PASSWORD = 'correct horse battery';
const ALICE: Guesser = { name: 'alice', source: '192.0.2.1', isKnown: false };

const alice = (password_hash: string): UserRecord => ({
  id: 'id',
  name: 'alice',
  scopes: ['admin'],
  password_hash,
  password_id: 'password id',
  changed_in_session: null,
  created_at: 1,
  created_by: 'local',
});

/** Alice's hash is her password, because scrypt would take seconds for the many guesses of a test. */
async function openChecks(deps: Partial<PasswordChecksDeps> = {}) {
  const { tables, coreTables, close } = await openTables();
  onTestFinished(close);
  await tables.users.put(alice(PASSWORD));
  const verify = vi.fn<PasswordHasher['verify']>(async (password, hash) => password === hash);
  const limits = new LoginLimits();
  const checks = new PasswordChecks({ coreTables, hasher: { verify }, limits, ...deps });
  return { checks, verify, users: tables.users };
}

it("accepts only the password of the user's stored hash", async () => {
  const hasher = new PasswordHasher();
  const { checks, users } = await openChecks({ hasher });
  const user = alice(await hasher.hash(PASSWORD));
  await users.put(user);

  expect(await checks.check(ALICE, 'wrong horse battery')).toEqual({ isRight: false, user });
  expect(await checks.check(ALICE, PASSWORD)).toEqual({ isRight: true, user });
});

it('rejects an unknown name, but computes a hash so that it takes equally long', async () => {
  const { checks, verify } = await openChecks();

  const verdict = await checks.check({ ...ALICE, name: 'bob' }, PASSWORD);

  expect(verdict).toEqual({ isRight: false, user: undefined });
  expect(verify).toHaveBeenCalledOnce();
});

it('checks only ten of many concurrent guesses, and then not even the right password', async () => {
  const { checks, verify } = await openChecks();

  const results = await Promise.allSettled(
    Array.from({ length: 15 }, (_, guess) => checks.check(ALICE, `guess ${guess}`)),
  );

  expect(results.filter(({ status }) => status === 'rejected')).toHaveLength(5);
  await expect(checks.check(ALICE, PASSWORD)).rejects.toMatchObject({ code: 'TOO_MANY_LOGINS' });
  expect(verify).toHaveBeenCalledTimes(10);
});

it('does not count a right password as a guess', async () => {
  const { checks } = await openChecks();

  for (let login = 0; login < 25; login++) {
    expect((await checks.check(ALICE, PASSWORD)).isRight).toBe(true);
  }
});

it('rejects more than 16 concurrent logins, except those of a known client', async () => {
  const { checks } = await openChecks();

  const pending = Array.from({ length: 16 }, () => checks.check(ALICE, PASSWORD));
  const [flooder, bystander, known] = await Promise.allSettled([
    checks.check(ALICE, PASSWORD),
    checks.check({ ...ALICE, source: '192.0.2.2' }, PASSWORD),
    checks.check({ ...ALICE, isKnown: true }, PASSWORD),
    ...pending,
  ]);

  expect(flooder).toMatchObject({ reason: { code: 'TOO_MANY_LOGINS' } });
  expect(bystander).toMatchObject({ reason: { code: 'UNAVAILABLE' } });
  expect(known).toMatchObject({ value: { isRight: true } });
});

it("rejects a login without the database, and does not reveal the database's error", async () => {
  const read = () => Promise.reject(new Error('The leader 10.0.0.1 does not respond'));
  const { checks } = await openChecks({ coreTables: { read } });

  const error = await checks.check(ALICE, PASSWORD).catch((thrown) => thrown);

  expect(error).toMatchObject({ code: 'UNAVAILABLE' });
  expect(`${error.message} ${error.cause}`).not.toContain('10.0.0.1');
});
