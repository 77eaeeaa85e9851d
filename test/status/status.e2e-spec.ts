/** The status routes and the history of three members, from a healthy cluster to a restart without a quorum. */
import { chmod, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { DoctorReport, Overview } from '@microcluster/nest/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { History } from '../../libs/console/src/history/history.types.js';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';

const TIMEOUT_MS = 60_000;
const HISTORY = '/core/features/console/history?range=15m';

let cluster: DaemonCluster;
let c1: Daemon, c2: Daemon, c3: Daemon;
let urls: string[];
let viewerToken: string;

beforeAll(async () => {
  cluster = await DaemonCluster.prepare(3);
  [c1, c2, c3] = [cluster.member(1), cluster.member(2), cluster.member(3)];
  urls = (await freeAddresses(3)).map((address) => `http://${address}`);
  for (const [at, member] of cluster.members.entries()) {
    member.nextArguments.push('--console-address', urls[at] ?? '');
  }
  await Promise.all(cluster.members.map((member) => member.start()));
});
afterAll(() => cluster.close());

async function get<T>(member: Daemon, path: string): Promise<T> {
  const { status, error, metadata } = await member.request('GET', path);
  expect({ status, error }).toEqual({ status: 200, error: '' });
  return metadata as T;
}

const overviewMatching = (member: Daemon, expected: object) =>
  eventually('the overview', TIMEOUT_MS, async () => {
    const overview = await get<Overview>(member, '/core/1.0/overview');
    expect(overview).toMatchObject(expected);
    return overview;
  });

const statuses = (...list: string[]) => list.map((status) => ({ status }));
const outageOf = ({ problems }: Overview, name: string) =>
  problems.find(({ check, member }) => check === 'daemon' && member === name);
const peakOf = (history: History) => Math.max(...history.writes_per_second.map(Number));

const asViewer = (method: string, path: string) =>
  fetch(`${urls[0]}${path}`, { method, headers: { authorization: `Bearer ${viewerToken}` } });

it('responds before initialization', async () => {
  await overviewMatching(c1, {
    initialized: false,
    members: [],
    quorum: { has_quorum: false },
    problems: [{ check: 'membership' }],
  });
  expect((await get<History>(c1, HISTORY)).members).toEqual([]);
});

it('shows a healthy cluster', async () => {
  await c1.bootstrap();
  await cluster.join(c2);
  await cluster.join(c3);
  await overviewMatching(c2, {
    member: 'c2',
    leader: expect.any(String),
    quorum: { members: 3, online: 3, voters_online: 3, has_quorum: true, tolerated: 1 },
    members: urls.map((url) => ({ status: 'online', role: 'voter', management_url: `${url}/` })),
    problems: [],
  });
  const rows = Array.from({ length: 50 }, () => 'INSERT INTO t VALUES (1);').join('');
  const query = `CREATE TABLE t (a); ${rows}`;
  expect((await c3.request('POST', '/core/control/sql', { query })).error).toBe('');
});

it('applies a repair only with the scope of its action, and only while it is offered', async () => {
  const body = { name: 'viewer', scopes: ['viewer'] };
  const created = await c1.request('POST', '/core/1.0/api-tokens', body);
  viewerToken = (created.metadata as { token: string }).token;
  const key = join(c1.stateDir, 'server.key');
  await chmod(key, 0o640);

  const { problems } = await get<DoctorReport>(c1, '/core/1.0/doctor');
  const fix = problems.find((problem) => problem.fix !== null)?.fix;
  expect(fix?.scope).toBe('certificates');
  const path = `/core/1.0/doctor/repairs/${fix?.id}`;
  expect((await asViewer('GET', '/core/1.0/doctor')).status).toBe(200);
  expect((await asViewer('POST', path)).status).toBe(403);
  expect((await stat(key)).mode & 0o777).toBe(0o640);

  expect((await c1.request('POST', path)).status).toBe(200);
  expect((await stat(key)).mode & 0o777).toBe(0o600);
  expect((await c1.request('POST', path)).error).toContain('does not offer this repair');
});

it('lists the recent events, newest first', async () => {
  await eventually('the event of the last join', TIMEOUT_MS, async () => {
    const events = await get<{ type: string; member: string }[]>(c1, '/core/1.0/events/recent');
    expect(events.find(({ type }) => type === 'member-joined')?.member).toBe('c3');
  });
  expect(await get(c1, '/core/1.0/events/recent?limit=1')).toHaveLength(1);
});

it.each([
  ['/core/1.0/events/recent?limit=1001', 400, 'from 1 to 1000'],
  ['/core/1.0/cluster/c9/removal-plan', 404, 'Cluster member "c9" not found'],
  ['/core/features/console/history?range=constructor', 400, '15m, 1h, 6h, 24h'],
  ['/core/features/console/samples?after=c1', 400, 'NAME:SLOT'],
])('rejects %s', async (path, status, message) => {
  const error = expect.stringContaining(message);
  expect(await c1.request('GET', path)).toMatchObject({ status, error });
});

it("charts another member's writes", async () => {
  await eventually('the writes of c3', TIMEOUT_MS, async () => {
    expect(peakOf(await get(c1, HISTORY))).toBeGreaterThan(1);
  });
});

it('shows a frozen member as offline, and keeps the problem when it is killed', async () => {
  c3.signal('SIGSTOP');
  const offline = { members: statuses('online', 'online', 'offline'), quorum: { tolerated: 0 } };
  const { id, since } = outageOf(await overviewMatching(c1, offline), 'c3') ?? {};
  await c3.kill();
  await eventually('the new reason', TIMEOUT_MS, async () => {
    const problem = expect.stringContaining('nothing listens');
    expect(outageOf(await overviewMatching(c1, offline), 'c3')).toMatchObject({
      id,
      since,
      problem,
    });
  });
  expect(await get(c1, '/core/1.0/cluster/c3/removal-plan')).toMatchObject({ needs_force: true });
});

it("remembers problems, URLs and a dead member's writes after a restart without a quorum", async () => {
  const since = outageOf(await overviewMatching(c1, {}), 'c3')?.since;
  await c1.stop();
  await c2.kill();
  c1.spawn();

  const overview = await overviewMatching(c1, {
    leader: null,
    quorum: { voters: 3, has_quorum: false, tolerated: 0 },
    members: [
      { status: 'starting' },
      { status: 'offline', management_url: `${urls[1]}/`, version: expect.any(String) },
      { status: 'offline', management_url: `${urls[2]}/` },
    ],
  });
  expect(outageOf(overview, 'c3')?.since).toBe(since);
  expect(peakOf(await get(c1, HISTORY))).toBeGreaterThan(1);
});
