/**
 * A short fault test: a few faults in sequence on a cluster under load.
 *
 * `npm run test:faults` runs the long one.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TOOLS_ARE_REQUIRED } from '../support/ci-tool.js';
import { z } from 'zod';
import { eventually } from '../support/eventually.js';
import { FaultCluster } from './cluster/fault-cluster.js';
import type { Member } from './cluster/member.js';
import { fillDisk } from './nemesis/faults/disk.js';
import type { FaultStep } from './nemesis/schedule.js';
import { reportText } from './report/print.js';
import { runOn } from './run.js';
import { Session, WORKLOAD_NAMES, type Reply } from './workloads/index.js';

const TIMEOUT_MS = 600_000;
/** A generous timeout for steps that take a second on an idle machine. */
const STEP_TIMEOUT_MS = 180_000;

const step = (durationMs: number, ...faults: string[]): FaultStep => ({
  faults,
  durationMs,
  pauseMs: 500,
  seed: 1,
});

const log: string[] = [];
const options = {
  seed: 1,
  members: 3,
  spares: 0,
  network: 'auto',
  durationMs: 0,
  diskMiB: 512,
  workloads: WORKLOAD_NAMES,
  log: (text: string) => void log.push(text),
} as const;

let cluster: FaultCluster;
beforeAll(async () => {
  cluster = await FaultCluster.form(options);
}, TIMEOUT_MS);
afterAll(() => cluster.close(), TIMEOUT_MS);

it(
  'keeps every guarantee without a quorum, when the leader crashes or is partitioned, when clocks differ, and when an application stalls',
  async () => {
    const steps = [
      step(0, 'jump-leader-clock'),
      step(4_000, 'partition-all'),
      step(3_000, 'delay-replication'),
      step(2_000, 'skew-clocks', 'crash-leader'),
      step(6_000, 'partition-leader'),
      step(0, 'stall-follower'),
      step(0, 'stall-leader'),
    ];
    const report = await runOn(cluster, { ...options, steps });
    const text = [...log, reportText(report)].join('\n');
    const violations = report.workloads.flatMap((workload) => workload.violations);
    expect({ violations, failure: report.failure, text }).toEqual({
      violations: [],
      failure: undefined,
      text,
    });
    expect(report.injected).toHaveLength(steps.length);
  },
  TIMEOUT_MS,
);

it(
  'injects no fault after an interruption, and does not report that as a violation',
  async () => {
    const report = await runOn(cluster, {
      ...options,
      workloads: ['set'],
      survives: ['crash-leader'],
      signal: AbortSignal.abort(),
    });

    expect(report.failure).toBeUndefined();
    expect(report.injected).toEqual([]);
    expect(report.workloads.find(({ name }) => name === 'layout')?.violations).toEqual([]);
  },
  TIMEOUT_MS,
);

// Elsewhere, a machine that cannot set clocks only skips the clock faults.
it.runIf(TOOLS_ARE_REQUIRED)('can set the clocks of both processes of a member', () => {
  expect(cluster.clocks.whyUnavailable).toBeUndefined();
});

it.runIf(process.getuid?.() === 0)(
  'a follower with a full disk rejects writes, loses none, and accepts them again when space is freed',
  async () => {
    const leader = await cluster.leader();
    const [follower, other] = cluster.members.filter((member) => member !== leader);
    if (follower === undefined || other === undefined) throw new Error('there are no followers');
    const processId = follower.daemon.pid;
    const heal = await fillDisk(follower);
    try {
      await eventually('the follower to reject a write', STEP_TIMEOUT_MS, async () => {
        const reply = await add(follower, 1);
        expect(reply).toMatchObject({
          outcome: 'failed',
          reason: expect.stringMatching(
            /^507 DISK_FULL The file system of .* has only \d+ MiB left/,
          ),
        });
      });
      for (let element = 2; element < 30; element += 1) {
        const via = element % 2 === 0 ? leader : other;
        await eventually('the others to accept a write', STEP_TIMEOUT_MS, async () => {
          expect(await add(via, element)).toMatchObject({ outcome: 'ok' });
          // More data than the follower has preallocated.
          await via.request('POST', '/1.0/workload/ballast', { bytes: 512 * 1024 });
        });
      }
      expect(await read(follower)).toEqual(await read(leader));
    } finally {
      await heal();
    }
    await eventually('the follower to accept a write', STEP_TIMEOUT_MS, async () => {
      expect(await add(follower, 30)).toMatchObject({ outcome: 'ok' });
    });
    expect(follower.daemon.pid).toBe(processId);

    // With the third member frozen, every commit needs the follower's disk.
    other.signalAll('SIGSTOP');
    try {
      await eventually('the follower to complete the quorum', STEP_TIMEOUT_MS, async () => {
        expect(await add(leader, 31)).toMatchObject({ outcome: 'ok' });
      });
      expect(await read(follower)).toEqual(
        expect.arrayContaining(Array.from({ length: 30 }, (_, at) => BASE + at + 2)),
      );
    } finally {
      other.signalAll('SIGCONT');
    }
  },
  TIMEOUT_MS,
);

/** Elements that no workload uses. */
const BASE = 2_000_000_000;

/** A duplicate counts as success, because the response to an earlier attempt may have been lost. */
async function add(member: Member, element: number): Promise<Reply> {
  const reply = await new Session(-1, member).request('set', {
    kind: 'add',
    element: BASE + element,
  });
  const isThere = reply.outcome !== 'ok' && reply.reason.startsWith('409 CONSTRAINT');
  return isThere ? { outcome: 'ok', value: null } : reply;
}

async function read(member: Member): Promise<number[]> {
  const body = { kind: 'read' };
  const reply = await new Session(-1, member).request('set', body);
  if (reply.outcome !== 'ok') throw new Error(reply.reason);
  return z.array(z.number()).parse(reply.value);
}
