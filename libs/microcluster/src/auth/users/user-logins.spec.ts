/** Logins, and the changes of a user that end its sessions or limit its tokens. */
import { expect, it } from 'vitest';
import { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { LOCAL_ACTOR } from '../../http/access/actor.js';
import { openMember } from '../credentials/credentials.fixture.js';
import { LoginAudit } from '../credentials/login-audit.js';
import { LoginLimits } from './login-limits.js';
import { PasswordChecks } from './password-checks.js';
import { UserAccounts } from './user-accounts.js';
import { UserLogins } from './user-logins.js';

const PASSWORD = 'correct horse battery';
const NEW_PASSWORD = 'purple monkey dishwasher';
const { signal } = new AbortController();
const CLIENT = { source: '192.0.2.1', signal };
const UNAUTHENTICATED = { code: 'UNAUTHENTICATED' };
const FORBIDDEN = { code: 'FORBIDDEN' };
/** Replaces scrypt, which would take seconds. `password-checks.spec.ts` uses the real hasher. */
const hasher = {
  hash: async (password: string) => `hash of ${password}`,
  verify: async (password: string, hash?: string) => hash === `hash of ${password}`,
};

/** A member with the user alice. */
async function openUsers(grants = ['admin']) {
  const member = await openMember({ hasUsers: true });
  const { coreTables, sync, scopes, sessions, actors } = member;
  const limits = new LoginLimits();
  const accounts = new UserAccounts({
    coreTables,
    sync,
    hasher,
    scopes,
    clock: new ClusterClock(),
  });
  const logins = new UserLogins({
    ...member,
    server: { hasUsers: true },
    checks: new PasswordChecks({ coreTables, hasher, limits }),
    limits,
    accounts,
    audit: new LoginAudit({ authorizer: { record: async () => undefined } }),
  });
  const add = (name: string, userScopes: string[], actor = LOCAL_ACTOR) =>
    accounts.add(actor, { name, password: PASSWORD, scopes: userScopes }, signal);
  await add('alice', grants);
  return {
    accounts,
    logins,
    add,
    apiTokens: member.apiTokens,
    logIn: (password = PASSWORD, name = 'alice') => logins.logIn({ name, password }, CLIENT),
    actorOf: async (token: string) => actors.confirm(sessions.verify(token)),
  };
}

it("starts a session with the user's rights, which ends with the logout", async () => {
  const { logIn, logins, actorOf } = await openUsers(['viewer']);

  const { token, actor } = await logIn();
  expect(await actorOf(token)).toMatchObject({ name: 'alice', scopes: ['viewer'] });

  await logins.logOut(actor);
  await expect(actorOf(token)).rejects.toMatchObject(UNAUTHENTICATED);
});

it('rejects a wrong password and an unknown name with the same error', async () => {
  const { logIn } = await openUsers();
  const error = { ...UNAUTHENTICATED, message: expect.stringContaining('Wrong name or password') };

  await expect(logIn(NEW_PASSWORD)).rejects.toMatchObject(error);
  await expect(logIn(PASSWORD, 'bob')).rejects.toMatchObject(error);
});

it('exempts a client from the limit on guesses only with the right device token', async () => {
  const { logIn, logins } = await openUsers();
  const { deviceToken } = await logIn();
  for (let guess = 0; guess < 10; guess++) await logIn(NEW_PASSWORD).catch(() => undefined);
  const logInWith = (token: string) =>
    logins.logIn({ name: 'alice', password: PASSWORD, deviceToken: token }, CLIENT);

  await expect(logInWith('forged')).rejects.toMatchObject({ code: 'TOO_MANY_LOGINS' });
  expect((await logInWith(deviceToken)).actor.name).toBe('alice');
});

it('changes a password only with the current one, and then ends the other sessions', async () => {
  const { logIn, logins, actorOf } = await openUsers();
  const [own, other] = [await logIn(), await logIn()];
  const change = (current_password: string) =>
    logins.changePassword(own.actor, { current_password, password: NEW_PASSWORD }, CLIENT);

  await expect(change('a wrong password')).rejects.toMatchObject(FORBIDDEN);
  await change(PASSWORD);

  await expect(logIn(PASSWORD)).rejects.toMatchObject(UNAUTHENTICATED);
  await expect(actorOf(other.token)).rejects.toMatchObject(UNAUTHENTICATED);
  expect((await actorOf(own.token)).name).toBe('alice');
});

it('takes the rights that a user loses from its sessions and API tokens', async () => {
  const { logIn, accounts, actorOf, apiTokens } = await openUsers();
  const { token, actor } = await logIn();
  await apiTokens.create(actor, { name: 'ci', scopes: ['admin'] });

  await accounts.change(LOCAL_ACTOR, 'alice', { scopes: ['viewer'] }, signal);

  expect((await actorOf(token)).scopes).toEqual(['viewer']);
  expect(await apiTokens.list(signal)).toMatchObject([{ scopes: ['viewer'] }]);
});

it('ends the sessions and API tokens of a removed user, even if the name returns', async () => {
  const { logIn, accounts, add, actorOf, apiTokens } = await openUsers();
  const { token, actor } = await logIn();
  await apiTokens.create(actor, { name: 'ci', scopes: ['admin'] });

  await accounts.remove(LOCAL_ACTOR, 'alice');
  await add('alice', ['admin']);

  await expect(actorOf(token)).rejects.toMatchObject(UNAUTHENTICATED);
  expect(await apiTokens.list(signal)).toEqual([]);
});

it('lets no user grant rights that it lacks, or take over a user who has them', async () => {
  const { logIn, accounts, add } = await openUsers(['viewer', 'credentials']);
  await add('root', ['admin']);
  const { actor } = await logIn();

  await expect(add('bob', ['admin'], actor)).rejects.toMatchObject(FORBIDDEN);
  await expect(
    accounts.change(actor, 'root', { password: NEW_PASSWORD }, signal),
  ).rejects.toMatchObject(FORBIDDEN);
  await expect(accounts.remove(actor, 'root')).rejects.toMatchObject(FORBIDDEN);
});
