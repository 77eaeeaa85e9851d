/** An application with the queue, which also runs on the previous release. Each attempt adds a row to `runs`. */
import { once } from 'node:events';
import { Inject, Module } from '@nestjs/common';
import {
  CliCommand,
  CliGroup,
  ClusterState,
  MicroclusterModule,
  runDaemon,
} from '@microcluster/nest';
import { ClusterQueueModule, JobHandler, JobQueue } from '@microcluster/services/queue';

class Jobs {
  constructor(queue, cluster) {
    this.queue = queue;
    this.cluster = cluster;
  }

  /** The first attempt for the data `hang` runs until its signal aborts. */
  async work({ data, attempt, signal }) {
    const run = `${this.cluster.name} ${data}`;
    await this.cluster.transaction((manager) =>
      manager.query('INSERT INTO runs VALUES (?)', [run]),
    );
    if (data !== 'hang' || attempt > 1) return;
    await once(signal, 'abort');
    throw signal.reason;
  }

  async call({ args: [method, args] }) {
    return JSON.stringify((await this.queue[method](...JSON.parse(args))) ?? null);
  }
}

for (const [name, decorator] of Object.entries({
  work: JobHandler('work', { concurrency: 10, backoffMs: 1 }),
  call: CliCommand('call <method> <args>', { description: 'Call a method of JobQueue' }),
})) {
  decorator(Jobs.prototype, name, Object.getOwnPropertyDescriptor(Jobs.prototype, name));
}
Inject(JobQueue)(Jobs, undefined, 0);
Inject(ClusterState)(Jobs, undefined, 1);
CliGroup('test', 'Control jobs')(Jobs);

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      migrations: [(sql) => sql.execute('CREATE TABLE runs (run TEXT)')],
    }),
    ClusterQueueModule.forRoot({ shutdownGraceMs: 0, leaseTtlMs: 5_000 }),
  ],
  providers: [Jobs],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true });
