#!/usr/bin/env node
/** An application whose jobs a test controls with the commands of `test`. It serves the console at `CONSOLE_ADDRESS`. */
import { Inject, Module } from '@nestjs/common';
import { ConsoleModule } from '@microcluster/console';
import { CliCommand, CliGroup, MicroclusterModule, runDaemon } from '@microcluster/nest';
import { ClusterQueueModule, JobHandler, JobQueue } from '@microcluster/services/queue';

class Firmware {
  running = new Map();

  constructor(queue) {
    this.queue = queue;
  }

  /** Ignores its signal, so that a canceled job stays active until the test ends it. */
  flash({ id, progress }) {
    return new Promise((resolve, reject) => {
      this.running.set(id, { progress, resolve, reject: (text) => reject(new Error(text)) });
    });
  }

  async add({ args: [options] }) {
    return (await this.queue.add('flash', { device: 'switch-1' }, JSON.parse(options))).id;
  }

  call({ args: [id, action, value] }) {
    this.running.get(id)?.[action](JSON.parse(value));
    return this.running.has(id) ? 'done' : 'not running';
  }
}

for (const [name, decorator] of Object.entries({
  flash: JobHandler('flash', { concurrency: 10, attempts: 1 }),
  add: CliCommand('add <options>', { description: 'Add a job' }),
  call: CliCommand('call <id> <action> <value>', { description: 'Control a running job' }),
})) {
  decorator(Firmware.prototype, name, Object.getOwnPropertyDescriptor(Firmware.prototype, name));
}
Inject(JobQueue)(Firmware, undefined, 0);
CliGroup('test', 'Control jobs')(Firmware);

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({ version: '1.0.0' }),
    ClusterQueueModule.forRoot({ shutdownGraceMs: 0, maxResultBytes: 100 }),
    ConsoleModule.forRoot({ address: process.env['CONSOLE_ADDRESS'] }),
  ],
  providers: [Firmware],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true });
