/** Version 0.4 moves, recovers, retries and restores jobs that are bound to a member, and never claims one. */
import { copyFile, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { add, call, column, LATER, runsOf, untilJob } from '../services/jobs.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { builtRelease, hasCommit, VERSION_0_4 } from '../support/previous-release.js';
import { REPOSITORY, testProgram } from '../support/programs.js';

const APPLICATION = 'test/services/job-application';
const REMOVED = { state: 'failed', error: expect.stringContaining('c3 was removed') };

it.runIf(hasCommit(VERSION_0_4))(
  'never runs a bound job on version 0.4',
  { timeout: 15 * 60_000 },
  async () => {
    const release = await builtRelease(VERSION_0_4);
    await using cluster = await DaemonCluster.prepare(3);
    const [c1, c2, c3] = [cluster.member(1), cluster.member(2), cluster.member(3)];
    const [previous, current] = [join(cluster.directory, 'main.mjs'), testProgram(APPLICATION)];
    await copyFile(join(REPOSITORY, `${APPLICATION}.mjs`), previous);
    await symlink(join(release, 'node_modules'), join(cluster.directory, 'node_modules'));
    const start = async (member: Daemon, program: string) => {
      await member.stop();
      member.nextProgram = program;
      await member.start();
    };
    /** Proves that the workers of version 0.4 have seen the jobs, and have had free slots. */
    const expectOnlyOrdinaryJobsToRun = async (states: string[]) => {
      const unfinished = 'SELECT state FROM cluster_jobs WHERE finished_at IS NULL ORDER BY 1';
      await expect.poll(() => column(c1, unfinished)).toEqual(states);
      for (const member of [c1, c2, c3])
        await untilJob(member, await add(member, 'any'), { state: 'completed' });
      expect(await column(c1, unfinished)).toEqual(states);
    };
    const boundRuns = async () => (await runsOf(c1)).filter((run) => !/any/.test(String(run)));

    for (const member of cluster.members) member.nextProgram = previous;
    await Promise.all(cluster.members.map((member) => member.start()));
    await c1.bootstrap();
    for (const joiner of [c2, c3]) await cluster.join(joiner);
    await cluster.settled();

    // Only c3 is upgraded. It binds jobs to itself, and to a member with version 0.4.
    await start(c3, current);
    const suspect = await add(c3, 'hang', { member: 'c3', concurrencyKey: 'a' });
    const holder = await add(c3, 'hang', { member: 'c3', uniqueKey: 'a' });
    await expect.poll(boundRuns).toEqual(['c3 hang', 'c3 hang']);
    const ids = [
      suspect,
      await add(c3, 'blocked', { member: 'c3', concurrencyKey: 'a' }),
      await add(c3, 'successor', { member: 'c3', uniqueKey: 'a', onDuplicate: 'rerun' }),
      await add(c3, 'waiting', { member: 'c2' }),
    ];
    const delayed = await add(c3, 'delayed', { member: 'c3', delayMs: LATER });
    const orphaned = await add(c3, 'orphaned', { member: 'c3', delayMs: LATER });

    // After a crash and a rollback, only version 0.4 runs.
    await c3.kill();
    await start(c3, previous);
    await call(c1, 'runNow', delayed);
    await call(c1, 'cancel', holder);
    const states = ['blocked', 'delayed', 'suspect', 'waiting', 'waiting', 'waiting'];
    await expectOnlyOrdinaryJobsToRun(states);
    await call(c1, 'cancel', delayed);
    await call(c1, 'retry', delayed);
    const backup = join(cluster.directory, 'backup');
    await c1.control('backup', backup);
    await c1.control('restore', backup, '--yes');
    await expectOnlyOrdinaryJobsToRun(states);
    expect(await boundRuns()).toEqual(['c3 hang', 'c3 hang']);

    for (const member of [c2, c3]) await start(member, current);
    for (const id of [...ids, delayed]) await untilJob(c2, id, { state: 'completed' });
    const ofC3 = ['blocked', 'delayed', 'hang', 'hang', 'hang', 'successor'];
    const runs = ['c2 waiting', ...ofC3.map((data) => `c3 ${data}`)];
    expect(await boundRuns()).toEqual(runs);

    // A leader with version 0.4 removes the member, and retries its failed job.
    if ((await cluster.leader()) !== c1) await c1.control('cluster', 'transfer-leadership', 'c1');
    await c3.kill();
    await c1.control('cluster', 'remove', 'c3', '--force');
    await untilJob(c1, orphaned, REMOVED);
    await call(c1, 'retry', orphaned);
    await untilJob(c1, orphaned, REMOVED);
    expect(await boundRuns()).toEqual(runs);
  },
);
