import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { applyMigrations } from '../migrations/apply/migrations.js';
import { openFixtureSession, type FixtureSession } from '../sql/sqlite-session.fixture.js';
import { MembersTable, type NewMember } from './members-table.js';
import { TokensTable, type StoredToken } from './tokens-table.js';

const NOW = new Date('2024-10-22T11:22:33.123Z');
const LATER = new Date('2024-10-22T12:22:33.123Z');
const NOT_FOUND = { status: 404, message: 'CoreTokenRecord not found' };

let session: FixtureSession;
let tokens: TokensTable;
let members: MembersTable;

beforeEach(async () => {
  session = await openFixtureSession();
  await applyMigrations(session, { external: [] });
  tokens = new TokensTable(session);
  members = new MembersTable(session);
});
afterEach(() => session.close());

function token(name: string, options: Partial<StoredToken> = {}): StoredToken {
  return { name, secret: `secret-${name}`, expiresAt: undefined, ...options };
}

function newMember(name: string, certificate = `cert-${name}`): NewMember {
  const address = `10.0.0.${name.length}:8443`;
  return {
    name,
    address,
    certificate,
    schemaInternal: 6,
    schemaExternal: 0,
    extensions: ['x', 'y'],
  };
}

/** Does what the leader does for a join request, in one transaction. */
async function admit(secret: string, member: NewMember, now = NOW) {
  return session.transaction(async () => {
    const reserved = await tokens.reserve(secret, member.certificate, now);
    await members.insertPending(member);
    return reserved;
  });
}

async function undo(member: NewMember): Promise<void> {
  await session.transaction(async () => {
    await members.remove(member.name);
    await tokens.release(member.certificate);
  });
}

async function becomeVoter(name: string): Promise<void> {
  const row = await members.byName(name);
  if (row === undefined) throw new Error(`no member ${name}`);
  await members.recordRound([{ id: row.id, role: 'voter', heartbeat: NOW }]);
}

describe('requireIssued', () => {
  it('accepts an unused or reserved token, and rejects a spent one', async () => {
    await tokens.issue(token('a'), NOW);
    await expect(tokens.requireIssued('secret-a')).resolves.toBeUndefined();
    await admit('secret-a', newMember('a'));
    await expect(tokens.requireIssued('secret-a')).resolves.toBeUndefined();
    await tokens.confirm('cert-a');
    await expect(tokens.requireIssued('secret-a')).rejects.toMatchObject(NOT_FOUND);
    await expect(tokens.requireIssued('')).rejects.toMatchObject(NOT_FOUND);
  });
});

describe('issuing and listing', () => {
  it('lists tokens by secret and omits expired ones', async () => {
    await tokens.issue(token('a', { secret: '2' }), NOW);
    await tokens.issue(token('b', { secret: '1', expiresAt: LATER }), NOW);
    await tokens.issue(token('c', { secret: '3', expiresAt: NOW }), NOW);

    expect(await tokens.list(NOW)).toEqual([
      { name: 'b', secret: '1', expiresAt: LATER },
      { name: 'a', secret: '2', expiresAt: undefined },
    ]);
  });

  it('returns 409 for a duplicate name until the first token has expired', async () => {
    await tokens.issue(token('a', { expiresAt: LATER }), NOW);

    await expect(tokens.issue(token('a', { secret: 'other' }), NOW)).rejects.toMatchObject({
      status: 409,
      message: expect.stringContaining('UNIQUE constraint failed: core_token_records.name'),
    });
    await tokens.issue(token('a', { secret: 'other' }), LATER);
    expect(await tokens.list(NOW)).toHaveLength(1);
  });

  it('purges by instant instead of by string order, and keeps tokens without an expiry', async () => {
    // 13:22 at +02:00 is 11:22 UTC, so this token has expired although its string sorts after LATER.
    await session.execute(
      `INSERT INTO core_token_records (name, secret, expiry_date) VALUES
         ('over', '1', '2024-10-22 13:22:33.100000001+02:00'), ('valid', '2', '2024-10-22 11:22:33.2+00:00'),
         ('unix', '3', 1729596152), ('never', '4', NULL)`,
    );

    await tokens.purgeExpired((time) => time <= NOW.getTime());

    const left = await session.query('SELECT name FROM core_token_records ORDER BY name');
    expect(left.map((row) => row['name'])).toEqual(['never', 'valid']);
  });

  it('revokes by name and returns 404 for an unknown name', async () => {
    await tokens.issue(token('a'), NOW);
    await tokens.revoke('a');

    await expect(tokens.revoke('a')).rejects.toMatchObject(NOT_FOUND);
  });
});

it("does not make a user's reserved token usable again after the user's tokens were revoked", async () => {
  await tokens.issue(token('a'), NOW, 'bob');
  await tokens.issue(token('bb'), NOW, 'alice');
  await admit('secret-a', newMember('a'));

  await tokens.revokeIssuedBy('bob');
  await undo(newMember('a'));

  expect((await tokens.list(NOW)).map(({ name }) => name)).toEqual(['bb']);
});

describe('a token for any name', () => {
  const anyName = (secret: string) =>
    session.query('SELECT secret FROM core_any_name_tokens WHERE secret = ?', [secret]);

  it('is marked in the list and when it is used, even after a release', async () => {
    await tokens.issue(token('a', { anyName: true }), NOW);
    await tokens.issue(token('b'), NOW);
    expect((await tokens.list(NOW)).map((item) => item.anyName)).toEqual([true, undefined]);
    expect(await admit('secret-a', newMember('z'))).toEqual({
      name: 'a',
      again: false,
      anyName: true,
    });
    await undo(newMember('z'));
    expect(await admit('secret-a', newMember('y'))).toMatchObject({ anyName: true });
    expect(await admit('secret-b', newMember('bb'))).toMatchObject({ anyName: false });
  });

  it('loses its mark when the next token is issued after its deletion, but not while it is reserved', async () => {
    await tokens.issue(token('a', { anyName: true }), NOW);
    await tokens.issue(token('b', { anyName: true }), NOW);
    await tokens.revoke('a');
    await admit('secret-b', newMember('z'));
    await tokens.issue(token('c'), NOW);
    expect(await anyName('secret-a')).toEqual([]);
    expect(await anyName('secret-b')).toHaveLength(1);
  });
});

describe('using a token', () => {
  beforeEach(() => tokens.issue(token('a'), NOW));

  it('returns the name it was issued for, and removes it from core_token_records', async () => {
    expect(await admit('secret-a', newMember('a'))).toEqual({
      name: 'a',
      again: false,
      anyName: false,
    });

    expect(await tokens.list(NOW)).toEqual([]);
    expect(await session.query('SELECT * FROM core_token_records')).toEqual([]);
  });

  it('returns 404 for a secret that was never issued', async () => {
    await expect(admit('secret-b', newMember('a'))).rejects.toMatchObject(NOT_FOUND);
  });

  it('returns 403 for an expired token and adds no member', async () => {
    await tokens.issue(token('b', { expiresAt: LATER }), NOW);

    await expect(admit('secret-b', newMember('bb'), LATER)).rejects.toMatchObject({
      status: 403,
      message: 'Token expired',
    });
    expect(await members.list()).toEqual([]);
  });

  it('lets the same certificate retry while its join is in progress', async () => {
    await admit('secret-a', newMember('a'));

    expect(await admit('secret-a', newMember('a'))).toEqual({
      name: 'a',
      again: true,
      anyName: false,
    });
    expect(await members.list()).toHaveLength(1);
  });

  it('returns 409 to another certificate while a join is in progress', async () => {
    await admit('secret-a', newMember('a'));

    await expect(admit('secret-a', newMember('other'))).rejects.toMatchObject({ status: 409 });
    expect((await members.list()).map((row) => row.name)).toEqual(['a']);
  });

  it('is spent once the joining member has a role', async () => {
    await admit('secret-a', newMember('a'));
    await becomeVoter('a');

    await expect(admit('secret-a', newMember('other'))).rejects.toMatchObject(NOT_FOUND);
    await expect(admit('secret-a', newMember('a'))).rejects.toMatchObject(NOT_FOUND);
  });

  it('is usable again by any certificate after the join is rolled back', async () => {
    await admit('secret-a', newMember('a'));
    await undo(newMember('a'));

    expect(await tokens.list(NOW)).toHaveLength(1);
    expect(await admit('secret-a', newMember('a', 'new-cert'))).toEqual({
      name: 'a',
      again: false,
      anyName: false,
    });
    await becomeVoter('a');
    await tokens.confirm('new-cert');
    await expect(admit('secret-a', newMember('other'))).rejects.toMatchObject(NOT_FOUND);
  });

  it('cannot be released while its member is still in the table', async () => {
    await admit('secret-a', newMember('a'));

    await expect(tokens.release('cert-a')).rejects.toThrow(/remove that row first/);
  });

  it('is spent when another member, including a Go member, removes the joining member', async () => {
    await admit('secret-a', newMember('a'));
    await members.remove('a');

    await expect(admit('secret-a', newMember('a', 'new-cert'))).rejects.toMatchObject(NOT_FOUND);
    await tokens.reconcile();
    expect(await tokens.list(NOW)).toEqual([]);
  });

  it('is spent when the joining member continues with another token', async () => {
    await tokens.issue(token('b'), NOW);
    await admit('secret-a', newMember('a'));
    await admit('secret-b', newMember('a'));

    expect(await tokens.list(NOW)).toEqual([]);
    await expect(admit('secret-a', newMember('other'))).rejects.toMatchObject(NOT_FOUND);
  });

  it('is not usable again if it has expired, was revoked or was replaced', async () => {
    await tokens.issue(token('bb', { expiresAt: LATER }), NOW);
    await tokens.issue(token('ccc'), NOW);
    await admit('secret-a', newMember('a'));
    await admit('secret-bb', newMember('bb'));
    await admit('secret-ccc', newMember('ccc'));
    await tokens.revoke('a');
    await tokens.issue(token('ccc', { secret: 'successor' }), NOW);
    for (const name of ['a', 'bb', 'ccc']) {
      await members.remove(name);
      await tokens.release(`cert-${name}`);
    }

    expect((await tokens.list(LATER)).map((entry) => entry.secret)).toEqual(['successor']);
  });
});

describe('reconciling reservations', () => {
  it('spends the tokens of members that joined or were removed, and keeps the rest', async () => {
    for (const name of ['a', 'bb', 'ccc']) {
      await tokens.issue(token(name), NOW);
      await admit(`secret-${name}`, newMember(name));
    }
    await becomeVoter('a');
    await members.remove('bb');

    await tokens.reconcile();

    expect(await tokens.list(NOW)).toEqual([]);
    const reserved = await session.query('SELECT name FROM core_token_reservations');
    expect(reserved).toEqual([{ name: 'ccc' }]);
  });

  it('does nothing in a database that has never had a reservation', async () => {
    await tokens.reconcile();

    const tables = await session.query(
      `SELECT name FROM sqlite_master WHERE name LIKE '%reservation%'`,
    );
    expect(tables).toEqual([]);
  });
});

it("rejects a joiner's retry after its reserved token has expired", async () => {
  await tokens.issue(token('a', { expiresAt: LATER }), NOW);
  await admit('secret-a', newMember('a'));
  await expect(admit('secret-a', newMember('a'), LATER)).rejects.toMatchObject({ status: 403 });
});
