/** Login links, sessions, API tokens and tickets on three real members. The cases share one cluster, and run in order. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type {
  ApiToken,
  CreatedApiToken,
  HandOver,
  Login,
  Session,
} from '@microcluster/nest/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import { eventually } from '../support/eventually.js';
import { ManagedMember, metadataOf } from './managed-member.js';

const SESSIONS = '/core/1.0/sessions';
const TOKENS = '/core/1.0/api-tokens';
const FILE = 'management-credentials.json';
const WAIT_MS = 60_000;

let cluster: DaemonCluster;
let c1: ManagedMember;
let c2: ManagedMember;
let c3: ManagedMember;

beforeAll(async () => {
  cluster = await DaemonCluster.prepare(3);
  c1 = await ManagedMember.of(cluster.member(1));
  c2 = await ManagedMember.of(cluster.member(2));
  c3 = await ManagedMember.of(cluster.member(3));
  await Promise.all(cluster.members.map((member) => member.start()));
});

afterAll(() => cluster.close());

async function createToken(name: string, scopes: string[]): Promise<string> {
  const response = await c1.daemon.request('POST', TOKENS, { name, scopes });
  return metadataOf<CreatedApiToken>(response).token;
}

async function handOver(from: ManagedMember, token: string, to: string): Promise<string> {
  const response = await from.request(token, 'POST', `${SESSIONS}/current/hand-overs`);
  return metadataOf<HandOver[]>(response).find(({ member }) => member === to)?.url ?? '';
}

async function sessionNames(via: ManagedMember): Promise<string[]> {
  return metadataOf<Session[]>(await via.daemon.request('GET', SESSIONS)).map(({ name }) => name);
}

async function query(sql: string): Promise<string> {
  return JSON.stringify(
    metadataOf(await c1.daemon.request('POST', '/core/control/sql', { query: sql })),
  );
}

it('logs in on an uninitialized daemon, until it becomes a member', async () => {
  const { token } = await c2.logIn('installer');
  const unused = await c2.link();
  expect(await c2.check(token)).toBe('200');
  await c1.daemon.bootstrap();
  await cluster.join(c2.daemon);
  await cluster.join(c3.daemon);
  await cluster.settled();
  expect(await c2.check(token)).toMatch(/^401 .*became a member.*microctl console/);
  expect((await c2.redeem(unused)).status).toBe(401);
  expect(await sessionNames(c2)).toEqual([]);
});

describe('sessions', () => {
  it('redeems a link once, through any member, and every member accepts the session', async () => {
    const link = await c1.link('night shift', ['viewer']);
    const attempts = await Promise.all([c2, c3, c2].map((via) => via.redeem(` ${link}\n`)));
    const failures = attempts.filter(({ status }) => status !== 200);
    expect(failures).toHaveLength(2);
    const { token, session } = attempts.map(({ metadata }) => metadata).find(Boolean) as Login;
    expect(session).toMatchObject({ name: 'night shift', member: 'c1', kind: 'session' });
    expect(session.scopes).toEqual(['status', 'jobs:read']);
    for (const { error } of failures) expect(error).toMatch(/already used.*microctl console/);
    for (const member of [c1, c2, c3]) expect(await member.check(token)).toBe('200');
    expect(await c2.check(token.slice(0, -4))).toMatch(/^401 .*incomplete/);
    expect(await sessionNames(c3)).toEqual(['night shift']);
  });

  it('hands a session over once, to the target only, with the same expiry', async () => {
    const { token, session } = await c1.logIn();
    const link = await handOver(c1, token, 'c2');
    expect(link.startsWith(`${c2.url}/#code=`)).toBe(true);
    expect((await c3.redeem(link)).error).toContain('only on "c2"');
    expect(metadataOf<Login>(await c2.redeem(link)).session).toEqual({ ...session, member: 'c2' });
    expect((await c2.redeem(link)).error).toContain('already used');
    expect(await c2.check(link.replace(/.*#code=mchandover/, 'mcsession'))).toMatch(/^401/);
  });

  it('needs no table so far', async () => {
    expect(await query('SELECT name FROM sqlite_master')).not.toMatch(/api_tokens|revoked/);
  });

  it('ends streams and hand-over codes on all members at a revocation', async () => {
    const { token, session } = await c1.logIn('leaver');
    const link = await handOver(c1, token, 'c3');
    const streams = await Promise.all([c1, c2].map((member) => member.stream(token)));
    const revocation = await c3.daemon.request('DELETE', `${SESSIONS}/${session.id}`);
    expect(revocation.metadata).toEqual({ replicated: true });
    await Promise.all(streams.map(({ ended }) => ended));
    expect(await c2.check(token)).toMatch(/^401 .*revoked/);
    expect((await c3.redeem(link)).error).toContain('revoked');
    expect(await sessionNames(c1)).not.toContain('leaver');
    expect((await c1.daemon.request('DELETE', `${SESSIONS}/${'0'.repeat(16)}`)).status).toBe(404);
  });

  it('logs out', async () => {
    const { token } = await c1.logIn('brief');
    const { metadata } = await c2.request(token, 'DELETE', `${SESSIONS}/current`);
    expect(metadata).toEqual({ replicated: true });
    expect(await c1.check(token)).toMatch(/^401/);
  });
});

describe('API tokens', () => {
  it('works on every member until it is revoked, and never in a URL', async () => {
    const token = await createToken('monitor', ['viewer']);
    const { ended } = await c3.stream(token);
    expect((await c2.request(token, 'GET', TOKENS)).status).toBe(403);
    const inUrl = await c2.request(undefined, 'GET', `/core/1.0/cluster?ticket=${token}`);
    expect(inUrl.error).toContain('never accepted in a URL');
    await expect(createToken('monitor', ['viewer'])).rejects.toThrow(/409 .*already exists/);
    await eventually('the use to be recorded', WAIT_MS, async () => {
      const [listed] = metadataOf<ApiToken[]>(await c2.daemon.request('GET', TOKENS));
      expect(listed?.last_used_at).toEqual(expect.any(String));
    });
    expect(await query('SELECT * FROM core_api_tokens')).not.toContain(token.slice(-64));
    metadataOf(await c1.daemon.request('DELETE', `${TOKENS}/monitor`));
    await ended;
    expect(await c2.check(token)).toMatch(/^401 .*revoked/);
  });

  it('limits a new credential to the scopes and the expiry of its issuer', async () => {
    const { token, session } = await c1.logIn('deputy', ['credentials', 'status']);
    const create = (body: object) => c2.request(token, 'POST', TOKENS, { name: 'x', ...body });
    expect((await create({ scopes: ['sql'] })).error).toContain('cannot grant sql');
    const long = await create({ scopes: ['status'], expires_in_seconds: 86_400 });
    expect(long.error).toContain('cannot outlast the session');
    expect(metadataOf(await create({ scopes: ['status'] }))).toMatchObject({
      expires_at: session.expires_at,
      created_by: 'deputy',
      warning: expect.stringContaining('microctl api-tokens create'),
    });
    const request = { name: 'guest', scopes: ['status'] };
    const link = await c2.request(token, 'POST', '/core/control/login-links', request);
    const guest = metadataOf<Login>(await c2.redeem(metadataOf<{ code: string }>(link).code));
    expect(guest.session.expires_at).toBe(session.expires_at);
  });

  it('is not in a backup, and a restore does not revive it', async () => {
    const token = await createToken('retired', ['viewer']);
    const file = join(cluster.directory, 'backup.db');
    await c1.daemon.control('backup', file);
    expect(await readFile(file, 'latin1')).not.toContain(token.split('_')[1]);
    metadataOf(await c1.daemon.request('DELETE', `${TOKENS}/retired`));
    const later = await createToken('later', ['viewer']);
    await c1.daemon.control('restore', file, '--yes');
    expect([await c2.check(token), await c2.check(later)]).toEqual([
      expect.stringMatching(/^401/),
      '200',
    ]);
    await expect(query('DROP TABLE core_api_tokens')).rejects.toThrow(/^400/);
  });
});

it('accepts a ticket once, on any member, for its path and with the rights of its actor', async () => {
  const { token } = await c1.logIn('reader', ['viewer']);
  const ticketFor = async (path: string) =>
    metadataOf<{ ticket: string }>(await c1.request(token, 'POST', '/core/1.0/tickets', { path }))
      .ticket;
  const get = (path: string, ticket: string) =>
    c2.request(undefined, 'GET', `${path}?ticket=${ticket}`);
  const path = `${SESSIONS}/current`;
  const ticket = await ticketFor(path);
  expect((await get(path, ticket)).metadata).toMatchObject({ name: 'reader' });
  expect((await get(path, ticket)).status).toBe(401);
  expect((await get('/core/1.0/cluster', await ticketFor(path))).status).toBe(401);
  expect((await get(TOKENS, await ticketFor(TOKENS))).status).toBe(403);
  const unused = await ticketFor(path);
  await c1.request(token, 'DELETE', path);
  expect((await get(path, unused)).status).toBe(401);
});

it('audits logins, logouts, links and tokens under their actors, without a secret', async () => {
  await eventually('the entries of all members', WAIT_MS, async () => {
    const response = await c1.daemon.request('GET', '/core/1.0/audit?limit=1000');
    const { entries } = metadataOf<{ entries: Record<string, string>[] }>(response);
    expect(entries.map((it) => `${it['actor']} ${it['action']} ${it['outcome']}`)).toEqual(
      expect.arrayContaining([
        'local login-link.create succeeded',
        'night shift session.login succeeded',
        'anonymous session.login denied',
        'brief session.logout succeeded',
        'local session.revoke succeeded',
        'deputy api-token.create succeeded',
        'local api-token.revoke succeeded',
      ]),
    );
    expect(response.text).not.toMatch(/mc(api|login|session|handover|ticket)_/);
  });
});

it('keeps working with two members down, also after a restart', async () => {
  const script = await createToken('script', ['admin']);
  const [fromDead, doomed] = [await c2.logIn('stranded'), await c1.logIn('doomed')];
  const [link, deadLink] = [await handOver(c2, fromDead.token, 'c1'), await c2.link()];
  await Promise.all([c2.daemon.kill(), c3.daemon.kill()]);

  expect(await c1.check(metadataOf<Login>(await c1.redeem(link)).token)).toBe('200');
  expect((await c1.redeem(deadLink)).error).toMatch(/"c2".*does not respond/);
  await c1.logIn('before the restart');
  await c1.daemon.kill();
  c1.daemon.spawn();
  const { token } = await eventually('a login', WAIT_MS, () => c1.logIn());

  expect(await sessionNames(c1)).toContain('before the restart');
  expect((await c1.redeem(link)).error).toContain('already used');
  expect((await c1.request(script, 'GET', '/core/1.0/events/recent')).status).toBe(200);
  expect((await c1.request(script, 'GET', SESSIONS)).error).toContain('only read the status');
  const revocation = await c1.request(token, 'DELETE', `${SESSIONS}/${doomed.session.id}`);
  expect(revocation.metadata).toEqual({ replicated: false });
  expect(await c1.check(doomed.token)).toMatch(/^401/);

  await Promise.all([c2.daemon.start(), c3.daemon.start()]);
  await eventually('the revocation to spread', WAIT_MS, async () => {
    expect(await query('SELECT id FROM core_revoked_sessions')).toContain(doomed.session.id);
    expect(await c3.check(doomed.token)).toMatch(/^401/);
  });
});

it("ends a member's sessions when its certificate is rotated, and when it is removed", async () => {
  const rotated = await c3.logIn();
  // A member gives the exact reason only for a token whose signature it has verified.
  expect(await c1.check(rotated.token)).toBe('200');
  await c3.daemon.control('certificates', 'renew');
  await eventually('the session to end', WAIT_MS, async () => {
    expect(await c1.check(rotated.token)).toMatch(/^401 .*certificate of "c3" was replaced/);
  });

  const { token } = await c3.logIn();
  const { ended } = await c1.stream(token);
  await eventually('the removal', WAIT_MS, async () =>
    metadataOf(await c1.daemon.request('DELETE', '/core/1.0/cluster/c3')),
  );
  await ended;
  expect(await c1.check(token)).toMatch(/^401 .*no longer a member/);
  await eventually('the wipe', WAIT_MS, () => {
    expect(existsSync(join(c3.daemon.stateDir, FILE))).toBe(false);
  });
});
