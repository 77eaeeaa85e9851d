/** Version 0.5 shares a cluster with members that store the trace of each job. */
import { copyFile, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { send } from '../../scripts/demo/requests.mjs';
import { add, call, LATER, runsOf, untilJob } from '../services/jobs.js';
import { newTrace, spansOf } from '../services/spans.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { builtRelease, hasCommit } from '../support/previous-release.js';
import { REPOSITORY, testProgram } from '../support/programs.js';

/** The last release without traces. */
const VERSION_0_5 = 'e75fb1f7';
const APPLICATION = 'test/services/job-application';
const INSTRUMENTED = `--import=${join(REPOSITORY, 'test/services/instrument.mjs')}`;
const COMPLETED = { state: 'completed' };

async function addTraced({ socketPath }: Daemon, data: string, options: object) {
  const { traceId, headers } = newTrace();
  const body = { args: ['add', JSON.stringify(['work', data, options])] };
  const path = '/core/control/commands/test/call';
  const { metadata } = await send(
    { socketPath, agent: false, headers },
    'POST',
    path,
    body,
    60_000,
  );
  const { id }: { id: string } = JSON.parse((metadata as { message: string }).message);
  return { id, traceId };
}

it.runIf(hasCommit(VERSION_0_5))(
  'runs traced jobs on version 0.5, and keeps their links through a rollback',
  { timeout: 15 * 60_000 },
  async () => {
    const release = await builtRelease(VERSION_0_5);
    await using cluster = await DaemonCluster.prepare(3);
    const [c1, c2, c3] = [cluster.member(1), cluster.member(2), cluster.member(3)];
    const [previous, current] = [join(cluster.directory, 'main.mjs'), testProgram(APPLICATION)];
    await copyFile(join(REPOSITORY, `${APPLICATION}.mjs`), previous);
    await symlink(join(release, 'node_modules'), join(cluster.directory, 'node_modules'));
    const start = async (member: Daemon, program: string) => {
      await member.stop();
      member.nextProgram = program;
      member.nextEnvironment['NODE_OPTIONS'] = program === current ? INSTRUMENTED : '';
      await member.start();
    };
    const linksOf = async (id: string) =>
      (await spansOf([c3]))
        .filter(({ attributes }) => attributes['messaging.message.id'] === id)
        .map(({ linked }) => linked);

    for (const member of cluster.members) member.nextProgram = previous;
    await Promise.all(cluster.members.map((member) => member.start()));
    await c1.bootstrap();
    await cluster.join(c3);

    // One member is upgraded. Version 0.5 can still join, and each version runs the jobs of the other.
    await start(c3, current);
    await cluster.join(c2);
    await cluster.settled();
    await untilJob(c1, (await addTraced(c3, 'traced', { member: 'c2' })).id, COMPLETED);
    const untraced = await add(c1, 'untraced', { member: 'c3' });
    await untilJob(c1, untraced, COMPLETED);
    expect(await linksOf(untraced)).toEqual([[]]);
    const kept = await addTraced(c3, 'kept', { member: 'c3', delayMs: LATER });
    const rolledBack = await addTraced(c3, 'rolled back', { member: 'c3', delayMs: LATER });

    // After a rollback, version 0.5 restarts, runs a traced job, and backs up and restores another one.
    await start(c3, previous);
    await call(c1, 'runNow', rolledBack.id);
    await untilJob(c1, rolledBack.id, COMPLETED);
    const backup = join(cluster.directory, 'backup');
    await c1.control('backup', backup);
    await c1.control('restore', backup, '--yes');

    await start(c3, current);
    await call(c1, 'runNow', kept.id);
    await untilJob(c1, kept.id, COMPLETED);
    expect(await linksOf(kept.id)).toEqual([[kept.traceId]]);
    expect(await runsOf(c1)).toEqual(['c2 traced', 'c3 kept', 'c3 rolled back', 'c3 untraced']);
  },
);
