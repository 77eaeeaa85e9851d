/** The built-in users on one member. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { ManagementServer } from '@microcluster/nest';
import { Microcluster } from '@microcluster/nest/client';
import { TestCluster } from '@microcluster/testing';
import { DataSource } from 'typeorm';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SessionActors } from '../../libs/microcluster/dist/auth/credentials/session-actors.js';
import { Sessions } from '../../libs/microcluster/dist/auth/credentials/sessions.js';
import { LoginLimits } from '../../libs/microcluster/dist/auth/users/login-limits.js';
import { Client, NEW_PASSWORD, PASSWORD, UsersApplication } from './protected-application.js';

const LOG_IN = 'POST /core/1.0/sessions';
const OWN_PASSWORD = 'PUT /core/1.0/sessions/current/password';

let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  cluster = await TestCluster.create(UsersApplication, { members: 1 });
  client = new Client(cluster.member(1));
});

afterAll(() => cluster.close());

describe('a login', () => {
  it("starts a session with the user's rights, which the public server accepts until the logout", async () => {
    await client.addUser('Alice', 'viewer');
    const { token, session } = await client.metadata(undefined, LOG_IN, {
      name: ' alice ',
      password: PASSWORD,
    });

    expect(session).toMatchObject({
      name: 'Alice',
      kind: 'session',
      granted: ['viewer'],
      is_user: true,
    });
    expect(await client.local('GET /core/1.0/sessions')).toContainEqual(session);
    expect(await client.status(token, 'GET /things')).toBe(200);
    expect(await client.status(token, 'PUT /things/1')).toBe(403);
    expect(await client.status(token, 'GET /core/1.0/users')).toBe(403);
    await client.metadata(token, 'DELETE /core/1.0/sessions/current');
    expect(await client.status(token, 'GET /things')).toBe(401);
    expect(await client.auditOf('Alice')).toContain(
      `session.login | ${session.id} | succeeded | password`,
    );
  });

  it('fails in the same way for a wrong password and an unknown name, and records only a name that exists', async () => {
    await client.addUser('known', 'viewer');
    const attempt = async (name: string) => {
      const { statusCode, headers, body } = await client.send(undefined, LOG_IN, {
        name,
        password: 'wrong',
      });
      return { statusCode, body, headers: { ...headers, date: '' } };
    };

    const wrong = await attempt('known');

    expect(wrong.statusCode).toBe(401);
    expect(await attempt('typed-password')).toEqual(wrong);
    expect(await client.auditOf('anonymous')).toEqual([
      'session.login | known | denied | invalid password',
      'session.login | denied | invalid password',
    ]);
  });

  it('is rejected for a user who has started many sessions', async () => {
    const session = await client.addUser('busy', 'viewer');
    const { owner } = await client.member
      .get(SessionActors)
      .confirm(client.member.get(Sessions).verify(session));
    const useUp = () => {
      for (;;) client.member.get(LoginLimits).countSession(owner.id, performance.now());
    };
    expect(useUp).toThrow('Too many new sessions');

    await expect(client.logIn('busy')).rejects.toThrow('Too many new sessions');
  });
});

describe('managing users', () => {
  beforeAll(() => client.addUser('Taken', 'viewer'));

  it.each([
    [{ password: 'short' }, '15 to 256 characters'],
    [{ password: undefined }, 'password must be a string'],
    [{ name: 'a b' }, 'name must have 1 to 100'],
    [{ name: 'TAKEN' }, 'The user "Taken" already exists'],
    [{ scopes: ['root'] }, 'Unknown scope "root"'],
  ])('rejects the new user %j', async (fields, message) => {
    const user = { name: 'new', password: PASSWORD, scopes: ['viewer'], ...fields };

    await expect(client.local('POST /core/1.0/users', user)).rejects.toThrow(message);
  });

  it('lets no user grant more than they have, take over a stronger user, or change themselves', async () => {
    await client.addUser('stronger', 'admin');
    const manager = await client.addUser('manager', 'viewer', 'credentials:users');
    const add = (name: string, ...scopes: string[]) =>
      client.status(manager, 'POST /core/1.0/users', { name, scopes, password: PASSWORD });
    const password = { password: NEW_PASSWORD };

    expect([await add('weaker', 'viewer'), await add('other', 'operator')]).toEqual([200, 403]);
    expect(await client.status(manager, 'PUT /core/1.0/users/weaker', { scopes: ['sql'] })).toBe(
      403,
    );
    expect(await client.status(manager, 'PUT /core/1.0/users/weaker', password)).toBe(200);
    for (const name of ['stronger', 'manager']) {
      expect(await client.status(manager, `PUT /core/1.0/users/${name}`, password)).toBe(403);
      expect(await client.status(manager, `DELETE /core/1.0/users/${name}`)).toBe(403);
    }
    expect(await client.auditOf('manager')).toContain(
      'user.change | weaker | succeeded | new password',
    );
  });
});

describe('the credentials of a user', () => {
  /** A session, a token, a token of that token, and the session of a login link. */
  async function credentialsOf(name: string): Promise<string[]> {
    const session = await client.addUser(name, 'admin');
    const token = await client.createToken(session, `${name}-1`, 'admin');
    const derived = await client.createToken(token, `${name}-2`, 'sql');
    return [session, token, derived, await client.invite(token, 'operator', 'sql')];
  }

  it('end with the user, and do not return with a new user of that name', async () => {
    const credentials = await credentialsOf('removed');
    expect(await client.grantsOf(...credentials)).toEqual([
      'admin',
      'admin',
      'sql',
      'operator,sql',
    ]);
    const { code } = await client.metadata(credentials[0], 'POST /core/control/login-links', {
      name: 'late',
      scopes: ['admin'],
    });

    await client.local('DELETE /core/1.0/users/removed');
    expect(await client.grantsOf(...credentials)).toEqual([401, 401, 401, 401]);
    await client.addUser('removed', 'admin');

    expect(await client.grantsOf(...credentials)).toEqual([401, 401, 401, 401]);
    expect(await client.status(undefined, LOG_IN, { code })).toBe(401);
  });

  it('lose the rights that the user loses, even in an open stream', async () => {
    const credentials = await credentialsOf('reduced');
    const streams = await Promise.all(
      credentials.slice(0, 2).map((token) =>
        fetch(`${client.member.get(ManagementServer).url}core/1.0/events`, {
          headers: { authorization: `Bearer ${token}` },
        }),
      ),
    );
    expect(streams.map(({ status }) => status)).toEqual([200, 200]);

    await client.local('PUT /core/1.0/users/reduced', { scopes: ['viewer'] });

    expect(await client.grantsOf(...credentials)).toEqual(['viewer', 'viewer', 401, 'viewer']);
    await Promise.allSettled(streams.map((stream) => stream.text()));
  });

  it('include unused login links, which need the right to issue them', async () => {
    const session = await client.addUser('inviting', 'admin');
    const link = { name: 'guest', scopes: ['viewer'] };
    const { code } = await client.metadata(session, 'POST /core/control/login-links', link);

    await client.local('PUT /core/1.0/users/inviting', { scopes: ['operator'] });

    expect(await client.status(undefined, LOG_IN, { code })).toBe(401);
  });

  it.each([
    ['DELETE', undefined, ['other']],
    ['PUT', { scopes: ['operator', 'credentials'] }, ['other']],
    ['PUT', { scopes: ['members'] }, ['direct', 'of-guest', 'of-token', 'other']],
  ])('include join tokens, of which %s %j leaves %j', async (method, change, expected) => {
    const name = `joining-${change?.scopes[0] ?? 'removed'}`;
    const [session, token, ,] = await credentialsOf(name);
    const issuers = {
      direct: session,
      'of-token': token,
      'of-guest': await client.invite(session, 'members'),
    };
    for (const [member, issuer] of Object.entries(issuers))
      await client.metadata(issuer, 'POST /core/control/tokens', { name: member, expire_after: 0 });
    await client.local('POST /core/control/tokens', { name: 'other', expire_after: 0 });

    await client.local(`${method} /core/1.0/users/${name}`, change);

    const left = (await client.local('GET /core/control/tokens')).map((it) => it.name);
    for (const member of left) await client.local(`DELETE /core/control/tokens/${member}`);
    expect(left.toSorted()).toEqual(expected);
  });

  it('include no join token from a request that began before the user lost the scope', async () => {
    const session = await client.addUser('overtaken', 'admin');
    // The member reads the body after it has authenticated the request.
    async function* upload() {
      const sql = "UPDATE core_management_users SET scopes = 'viewer' WHERE name = 'overtaken'";
      await client.member.get(DataSource).query(sql);
      yield JSON.stringify({ name: 'late', expire_after: 0 });
    }
    const payload = Readable.from(upload());

    expect(await client.status(session, 'POST /core/control/tokens', payload)).not.toBe(200);
    expect(await client.local('GET /core/control/tokens')).toEqual([]);
  });

  it('cannot make a change after a removal that this member has missed', async () => {
    const session = await client.addUser('missed', 'admin');

    await client.member
      .get(DataSource)
      .query("DELETE FROM core_management_users WHERE name = 'missed'");

    expect(await client.status(session, 'PUT /things/1')).toBe(401);
  });

  it('have an identity that only the logins of one user share', async () => {
    const identityOf = async (token: string) =>
      (await client.send(token, 'GET /things/identity')).body;
    const session = await client.addUser('guest', 'admin');
    const others = [
      await client.createToken(session, 'guest', 'admin'),
      await client.invite(session, 'admin'),
    ];
    const identities = await Promise.all([session, ...others].map(identityOf));
    expect(await identityOf(await client.logIn('guest'))).toBe(identities[0]);

    await client.local('DELETE /core/1.0/users/guest');
    const successor = await client.addUser('guest', 'admin');
    for (const token of [successor, await client.createToken(successor, 'guest', 'admin')])
      identities.push(await identityOf(token));

    expect(new Set(identities).size).toBe(5);
  });

  it('include API tokens that outlast the session, unless a login link has started it', async () => {
    const session = await client.addUser('lasting', 'admin');
    const create = (issuer: string, name: string) =>
      client.metadata(issuer, 'POST /core/1.0/api-tokens', { name, scopes: ['viewer'] });

    expect((await create(session, 'of-user')).expires_at).toBeNull();
    expect(
      (await create(await client.invite(session, 'admin'), 'of-guest')).expires_at,
    ).not.toBeNull();
  });

  it('belong to one session after concurrent changes of the password', async () => {
    const sessions = [await client.addUser('racing', 'viewer'), await client.logIn('racing')];
    const change = { current_password: PASSWORD, password: NEW_PASSWORD };

    const statuses = await Promise.all(
      sessions.map((it) => client.status(it, OWN_PASSWORD, change)),
    );

    expect(statuses.filter((status) => status === 200)).toHaveLength(1);
    expect(await client.grantsOf(...sessions)).toEqual(
      statuses.map((it) => (it === 200 ? 'viewer' : 401)),
    );
  });

  it('end with a new password, except for the session that sets it and the API tokens', async () => {
    const [session, token, , guest] = await credentialsOf('changing');
    const other = await client.logIn('changing');
    const change = (caller: string, current_password: string) =>
      client.status(caller, OWN_PASSWORD, { current_password, password: NEW_PASSWORD });

    expect([
      await change(session, 'wrong'),
      await change(token, PASSWORD),
      await change(guest, PASSWORD),
    ]).toEqual([403, 400, 400]);
    expect(await change(session, PASSWORD)).toBe(200);

    expect(await client.grantsOf(session, token, other, guest)).toEqual([
      'admin',
      'admin',
      401,
      401,
    ]);
    await expect(client.logIn('changing')).rejects.toThrow('Wrong name or password');
    const next = await client.logIn('changing', NEW_PASSWORD.normalize('NFD'));
    await client.local('PUT /core/1.0/users/changing', { password: PASSWORD });
    expect(await client.grantsOf(session, next)).toEqual([401, 401]);
  });
});

it('keeps the users out of a backup, and a restore changes neither them nor their sessions', async () => {
  const control = new Microcluster(client.member.stateDir);
  const backup = join(cluster.directory, 'before.mcb');
  const [removed, loggedOut] = [
    await client.addUser('before', 'admin'),
    await client.addUser('leaving', 'admin'),
  ];
  await control.backUp(backup);
  await client.local('DELETE /core/1.0/users/before');
  await client.metadata(loggedOut, 'DELETE /core/1.0/sessions/current');
  const added = await client.addUser('after', 'admin');

  await control.restore(backup);

  expect(await readFile(backup, 'latin1')).not.toContain('$scrypt$');
  expect(await client.grantsOf(removed, loggedOut, added, await client.logIn('after'))).toEqual([
    401,
    401,
    'admin',
    'admin',
  ]);
});

it('shows no hash or password in a response, the log or a state file', async () => {
  const admin = await client.addUser('curious', 'admin');
  const { stateDir } = client.member;
  const routes = [
    '1.0/users',
    '1.0/sessions',
    '1.0/audit',
    'internal/support',
    'features/console/tables',
  ];
  const responses = await Promise.all(
    routes.map((route) => client.metadata(admin, `GET /core/${route}`)),
  );
  const files = (await readdir(stateDir)).filter((name) => /\.(?:json|yaml)$/.test(name));
  const contents = await Promise.all(files.map((name) => readFile(join(stateDir, name), 'utf8')));

  const all = JSON.stringify([responses, contents, client.member.logs(100_000)]);

  expect(all).toContain('curious');
  expect(all).not.toMatch(new RegExp(`scrypt|${PASSWORD}|${NEW_PASSWORD}`));
  expect(
    await client.status(
      admin,
      'GET /core/features/console/tables/rows?table=core_management_users',
    ),
  ).toBe(404);
});
