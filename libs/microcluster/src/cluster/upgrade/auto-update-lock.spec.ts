import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  openFixtureSession,
  type FixtureSession,
} from '../../database/sql/sqlite-session.fixture.js';
import { SerialQueue } from '../../async/serial-queue.js';
import { VirtualCluster } from '../heartbeat/heartbeat.fixture.js';
import { MembersTable } from '../../database/tables/members-table.js';
import { OBSTACLE_TIMEOUT_MS, AutoUpdateLock, type PeerState } from './auto-update-lock.js';

const NAMES = ['m1', 'm2', 'm3'];
const { signal } = new AbortController();
const transactions = new SerialQueue();
let session: FixtureSession;
let directory: string;
let states: Record<string, PeerState>;
let lagging: { address: string }[] | undefined;

beforeEach(async () => {
  session = await openFixtureSession();
  await VirtualCluster.create(session, NAMES);
  directory = await mkdtemp(path.join(tmpdir(), 'update-turns-'));
  for (const name of NAMES) await mkdir(path.join(directory, name));
  states = {};
  lagging = [];
  await start('m1', 1);
});
afterEach(async () => {
  await session.close();
  await rm(directory, { recursive: true });
});

function turnsOf(name: string, monotonicMs = () => 0): AutoUpdateLock {
  return new AutoUpdateLock({
    identity: { name },
    databasePath: path.join(directory, name),
    transaction: (work) => transactions.run(() => work(session)),
    stateOf: async (member) => states[member.name] ?? 'ready',
    lagging: async () => lagging,
    logger: { warn: () => undefined },
    monotonicMs,
  });
}

async function start(name: string, version: number): Promise<void> {
  await session.execute('UPDATE core_cluster_members SET schema_external = ? WHERE name = ?', [
    version,
    name,
  ]);
  await turnsOf(name).recordStart(version, signal);
}

/** When a member may run its program, on a virtual clock. */
async function outcomeOf(name: string): Promise<string> {
  let now = 0;
  const pause = async () => void (now += OBSTACLE_TIMEOUT_MS / 10);
  if (!(await turnsOf(name, () => now).acquire(pause, signal))) return 'never';
  return now < OBSTACLE_TIMEOUT_MS ? 'at once' : 'after the timeout';
}

it.each([
  ['m2', 'at once'],
  ['m3', 'after the timeout'],
])('while %s lags, gives m2 the turn %s', async (name, outcome) => {
  lagging = (await new MembersTable(session).list()).filter((row) => row.name === name);
  expect(await outcomeOf('m2')).toBe(outcome);
});

it('gives the turn to one of two concurrent members, until it times out', async () => {
  const outcomes = await Promise.all(['m2', 'm3'].map(outcomeOf));
  expect(outcomes.sort()).toEqual(['after the timeout', 'at once']);
});

it.each([
  ['m2', 'at once'],
  ['m1', 'after the timeout'],
])("after %s restarts during m2's turn, m3 follows %s", async (name, outcome) => {
  await outcomeOf('m2');
  await start(name, 1);
  expect(await outcomeOf('m3')).toBe(outcome);
});

it('waits for an offline member until the timeout', async () => {
  states['m2'] = 'unavailable';
  expect(await outcomeOf('m3')).toBe('after the timeout');
});

it('takes no turns if an upgraded member waits for the others', async () => {
  states = { m1: 'waiting', m2: 'unavailable' };
  expect([await outcomeOf('m2'), await outcomeOf('m3')]).toEqual(['at once', 'at once']);
});

it('stops if the only upgraded member was rolled back', async () => {
  await start('m1', 0);
  expect(await outcomeOf('m2')).toBe('never');
});

it('upgrades a rolled-back member only to a later release than the one that it left', async () => {
  await start('m2', 1);
  await start('m2', 0);
  expect(await outcomeOf('m2')).toBe('never');
  await start('m1', 2);
  expect(await outcomeOf('m2')).toBe('at once');
});
