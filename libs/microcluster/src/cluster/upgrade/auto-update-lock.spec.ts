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
import { UpdateTable } from '../../database/tables/update-table.js';
import { OBSTACLE_TIMEOUT_MS, AutoUpdateLock, type PeerState } from './auto-update-lock.js';

const NAMES = ['m1', 'm2', 'm3', 'm4', 'm5'];
const { signal } = new AbortController();
const transactions = new SerialQueue();
let session: FixtureSession;
let directory: string;
let states: Record<string, PeerState>;
let lagging: string[];
let voters: string[];

beforeEach(async () => {
  session = await openFixtureSession();
  await VirtualCluster.create(session, NAMES);
  directory = await mkdtemp(path.join(tmpdir(), 'update-turns-'));
  for (const name of NAMES) await mkdir(path.join(directory, name));
  states = {};
  lagging = [];
  voters = ['m1', 'm2', 'm3'];
  await start('m1', 1);
});
afterEach(async () => {
  await session.close();
  await rm(directory, { recursive: true });
});

async function rowsOf(names: readonly string[]) {
  return (await new MembersTable(session).list()).filter(({ name }) => names.includes(name));
}

function turnsOf(name: string, monotonicMs = () => 0): AutoUpdateLock {
  return new AutoUpdateLock({
    identity: { name },
    databasePath: path.join(directory, name),
    transaction: (work) => transactions.run(() => work(session)),
    stateOf: async (member) => states[member.name] ?? 'ready',
    lagging: () => rowsOf(lagging),
    voters: () => rowsOf(voters),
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

/** When a member may run its program, on a virtual clock, or what it still waits for much later. */
async function outcomeOf(name: string): Promise<string | undefined> {
  let now = 0;
  const lock = turnsOf(name, () => now);
  const pause = async () => {
    now += OBSTACLE_TIMEOUT_MS / 10;
    if (now > 3 * OBSTACLE_TIMEOUT_MS) throw new Error(lock.deferral?.reason);
  };
  try {
    if (!(await lock.acquire(pause, signal))) return 'never';
    return now < OBSTACLE_TIMEOUT_MS ? 'at once' : 'after the timeout';
  } catch (error) {
    return error.message;
  } finally {
    expect(lock.deferral).toBeUndefined();
  }
}

const NEEDED = 'the quorum needs this member while';

it.each([
  ['m2', 'at once'],
  ['m3', `${NEEDED} m3 has not stored the latest entries`],
  ['m4', 'after the timeout'],
])('while %s lags, the outcome for m2 is: %s', async (name, outcome) => {
  lagging = [name];
  expect(await outcomeOf('m2')).toBe(outcome);
});

it.each([
  [3, `${NEEDED} m2 is being upgraded`],
  [5, 'after the timeout'],
])('gives the turn to one of two concurrent members among %i voters', async (count, outcome) => {
  voters = NAMES.slice(0, count);
  expect(await Promise.all(['m2', 'm3'].map(outcomeOf))).toEqual(['at once', outcome]);
});

it.each([
  ['m2', 'at once'],
  ['m1', `${NEEDED} m2 is being upgraded`],
])("after %s restarts during m2's turn, the outcome for m3 is: %s", async (name, outcome) => {
  await outcomeOf('m2');
  await start(name, 1);
  expect(await outcomeOf('m3')).toBe(outcome);
});

it('takes the turn over from an upgraded member that has not released it', async () => {
  await outcomeOf('m2');
  await session.execute(`UPDATE core_cluster_members SET schema_external = 1 WHERE name = 'm2'`);
  expect(await outcomeOf('m3')).toBe('after the timeout');
});

it('runs a program again that has not restarted its member', async () => {
  expect([await outcomeOf('m2'), await outcomeOf('m2')]).toEqual(['at once', 'after the timeout']);
});

it.each([
  ['m2', 'm3', `${NEEDED} m2 is not ready`],
  ['m2', 'm4', 'after the timeout'],
  ['m4', 'm3', 'after the timeout'],
])('while %s is offline, the outcome for %s is: %s', async (offline, name, outcome) => {
  states[offline] = 'unavailable';
  expect(await outcomeOf(name)).toBe(outcome);
});

it.each([
  ['ready', 'at once'],
  ['waiting', 'at once'],
  ['unavailable', `${NEEDED} m1 is not ready`],
] as const)(
  'if its only peer is %s, the outcome for the only voter is: %s',
  async (state, outcome) => {
    await session.execute(`DELETE FROM core_cluster_members WHERE name > 'm2'`);
    voters = ['m2'];
    states['m1'] = state;
    expect(await outcomeOf('m2')).toBe(outcome);
  },
);

it('takes turns in a waiting upgrade, until the member waits too', async () => {
  states['m1'] = 'waiting';
  expect(await outcomeOf('m2')).toBe('at once');
  expect(await outcomeOf('m3')).toBe(`${NEEDED} m2 is being upgraded`);
  states['m2'] = 'waiting';
  expect(await outcomeOf('m3')).toBe('at once');
});

it('keeps the quorum in a waiting upgrade', async () => {
  states = { m1: 'waiting', m2: 'unavailable' };
  expect(await outcomeOf('m3')).toBe(`${NEEDED} m2 is not ready`);
});

it.each([
  ['updating', 'never'],
  ['completed', 'at once'],
] as const)(
  'while the rollout of an update file is %s, runs the program %s',
  async (state, outcome) => {
    await new UpdateTable(session).write({
      format: 1,
      rollout: {
        id: 'r1',
        version: '2.0.0',
        state,
        started_by: 'admin',
        started_at: '',
        ended_at: null,
        backup: null,
        canceled_by: null,
        failure: null,
        turn: 'm1',
        waiting: false,
        irreversible: false,
        migration_seconds: 0,
      },
    });
    expect(await outcomeOf('m2')).toBe(outcome);
  },
);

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
