/**
 * Runs the background loops, the services and the console of a leader and a follower for thousands of rounds, and
 * compares the objects that each daemon retains. `SOAK_ROUNDS` sets the number of rounds.
 */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ManagedMember, metadataOf } from '../credentials/managed-member.js';
import { DaemonCluster } from '../support/cluster.js';
import { eventually } from '../support/eventually.js';
import { countObjects } from './heap-snapshot.js';

const ROUNDS = Number(process.env['SOAK_ROUNDS'] ?? 3_000);
/** Fills the caches and histories that have a limit. */
const WARM_UP_ROUNDS = 600;
/** The services and the console are used once in this many rounds. */
const ROUNDS_PER_USE = 10;
/** Less than one object for each use, so a leak in any loop or call exceeds it. */
const TOLERANCE = ROUNDS / ROUNDS_PER_USE / 2;
const PAUSE_MS = { fast: 10, slow: 1_000 };
const SLOWEST_ROUND_MS = 200;
const TIMEOUT_MS = 120_000;
const CONSOLE_PATHS = [
  '/',
  '/core/features/console/history',
  '/core/features/console/tables',
  '/core/1.0/overview',
  '/core/1.0/readyz',
  '/core/1.0/metrics',
];
/** The rounds that each loop must run, as a share of all rounds. The last two loops send requests in each round. */
const LOOPS = {
  app: 1,
  'background-loops': 1,
  'space-guard': 1,
  'backup-schedule': 1 / ROUNDS_PER_USE,
  'history-recorder': 1 / ROUNDS_PER_USE,
};
/** Keeps the samples of a day, so it is not full within the test. */
const BOUNDED_CLASSES = ['SampleLog'];

/** Sets the pause between the rounds. @returns how many each loop has run */
async function setPause({ daemon }: ManagedMember, pauseMs: number) {
  return metadataOf<Record<string, number>>(
    await daemon.request('POST', '/1.0/soak/rounds', { pauseMs }),
  );
}

async function use(member: ManagedMember, token: string, times: number): Promise<void> {
  for (let done = 0; done < times; done += 1) {
    metadataOf(await member.daemon.request('POST', '/1.0/soak/use', { key: randomUUID() }));
    for (const path of CONSOLE_PATHS)
      expect((await member.request(token, 'GET', path)).status, path).toBe(200);
  }
}

async function runLoops(member: ManagedMember, rounds: number): Promise<void> {
  const before = await setPause(member, PAUSE_MS.fast);
  await eventually('every loop to have run', rounds * SLOWEST_ROUND_MS, async () => {
    const now = await setPause(member, PAUSE_MS.fast);
    for (const [loop, share] of Object.entries(LOOPS))
      expect((now[loop] ?? 0) - (before[loop] ?? 0), loop).toBeGreaterThanOrEqual(share * rounds);
  });
  await setPause(member, PAUSE_MS.slow);
}

async function objectsOf({ daemon }: ManagedMember): Promise<Map<string, number>> {
  const file = `${daemon.stateDir}.heapsnapshot`;
  metadataOf(await daemon.request('POST', '/1.0/soak/snapshot', { file }));
  return countObjects(file, BOUNDED_CLASSES);
}

it(
  'retains no more objects after thousands of rounds',
  { timeout: 3 * ROUNDS * SLOWEST_ROUND_MS },
  async () => {
    const program = join(import.meta.dirname, 'application.mjs');
    await using cluster = await DaemonCluster.prepare(2, { program, heartbeat: '100ms' });
    const members = await Promise.all(cluster.members.map((daemon) => ManagedMember.of(daemon)));
    for (const daemon of cluster.members)
      daemon.nextEnvironment['SOAK_BACKUPS'] = `${daemon.stateDir}.backups`;
    await Promise.all(cluster.members.map((daemon) => daemon.start()));
    await cluster.member(1).bootstrap();
    await cluster.join(cluster.member(2));
    const logins = await Promise.all(members.map((member) => member.logIn()));
    const soak = async (rounds: number): Promise<void> => {
      await Promise.all(
        members.map((member, at) => use(member, logins[at].token, rounds / ROUNDS_PER_USE)),
      );
      await Promise.all(members.map((member) => runLoops(member, rounds)));
    };

    await soak(WARM_UP_ROUNDS);
    const before = await Promise.all(members.map(objectsOf));
    await soak(ROUNDS);

    // The timers of recent timeouts still hold objects, until they fire.
    const growths = async () =>
      (await Promise.all(members.map(objectsOf))).flatMap((after, at) =>
        [...after]
          .map(([name, count]) => ({
            member: at + 1,
            name,
            growth: count - (before[at].get(name) ?? 0),
          }))
          .filter(({ growth }) => growth > TOLERANCE),
      );
    await expect.poll(growths, { timeout: TIMEOUT_MS }).toEqual([]);
  },
);
