/** Follows the recipe for Rolldown, and starts the bundle in a folder without node_modules. */
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { blocksBelow } from '../docs/document.js';
import { MINIMAL_SOURCES } from '../docs/minimal-project.js';
import { Sandbox } from '../docs/sandbox.js';
import { freeAddresses } from '../support/addresses.js';
import { eventually } from '../support/eventually.js';
import { databaseLibraries } from '../support/mapped-libraries.js';
import { overSocket } from '../../scripts/demo/requests.mjs';

const PAGE = 'docs/reference/packaging.md';
const START_TIMEOUT_MS = 60_000;

/** A scheduled job that adds a queued job. The test adds this module to the minimal application. */
const JOBS = `// src/jobs.module.ts
import { Injectable, Module } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { ClusterQueueModule, JobHandler, JobQueue } from '@microcluster/services/queue';
import { ClusterScheduleModule, OncePerCluster } from '@microcluster/services/schedule';

@Injectable()
class Jobs {
  constructor(private readonly queue: JobQueue) {}

  @Cron('* * * * * *')
  @OncePerCluster()
  async add() {
    await this.queue.add('print');
  }

  @JobHandler('print')
  print() {
    console.log('The queued job has run');
  }
}

@Module({ imports: [ClusterQueueModule.forRoot(), ClusterScheduleModule.forRoot()], providers: [Jobs] })
export class JobsModule {}
`;

it('a bundle bootstraps a cluster and runs jobs on a machine that has only Node', async () => {
  await using project = await Sandbox.create();
  await cp(MINIMAL_SOURCES, join(project.directory, 'src'), { recursive: true });
  await project.addSource(JOBS);
  const root = join(project.directory, 'src/app.module.ts');
  const withJobs = (await readFile(root, 'utf8')).replace('imports: [', '$&JobsModule, ');
  await writeFile(root, `import { JobsModule } from './jobs.module.js';\n${withJobs}`);
  const blocks = await blocksBelow(PAGE, '## Bundle with Rolldown yourself');
  // Skip the first command, because the repository already has Rolldown, and the variant for a git URL.
  const [, config = '', make = '', , start = ''] = blocks.map(({ text }) => text);
  await writeFile(join(project.directory, 'rolldown.config.js'), config);
  const built = await project.run(`npx tsc\n${make}`);
  expect(built.code, built.output).toBe(0);

  await using machine = await Sandbox.empty();
  await cp(join(project.directory, 'bundle'), join(machine.directory, 'bundle'), {
    recursive: true,
  });
  const started = await machine.run(
    `${start.trim().replace('/var/tmp/', './')} > log 2>&1 & echo $! > pid`,
  );
  expect(started.code, started.output).toBe(0);
  const socket = join(machine.directory, 'bundled', 'control.socket');
  await eventually('the daemon to respond', START_TIMEOUT_MS, async () => {
    expect(await overSocket(socket, 'GET', '/core/1.0')).toMatchObject({ status: 200 });
  });
  const [address = ''] = await freeAddresses(1);
  const control = { bootstrap: true, name: 'n1', address };
  expect(await overSocket(socket, 'POST', '/core/control', control)).toMatchObject({ status: 200 });

  const note = { text: 'from a bundle' };
  expect(await overSocket(socket, 'POST', '/1.0/notes', note)).toMatchObject({ status: 200 });
  expect(await overSocket(socket, 'GET', '/1.0/notes')).toMatchObject({
    metadata: [{ id: 1, ...note }],
  });
  await expect
    .poll(() => readFile(join(machine.directory, 'log'), 'utf8'))
    .toContain('The queued job has run');
  const pid = Number(await readFile(join(machine.directory, 'pid'), 'utf8'));
  const engine = `bundle/node_modules/@microcluster/engine-${process.platform}-${process.arch}/lib`;
  expect(await databaseLibraries(pid)).toEqual(
    ['libdqlite.so.0', 'liblz4.so.1', 'libsqlite3-pinned.so.0', 'libuv.so.1'].map((name) =>
      join(machine.directory, engine, name),
    ),
  );
});
