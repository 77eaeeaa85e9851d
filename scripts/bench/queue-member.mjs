/** A member with the queue, the locks and a schedule whose only job is not due. */
import { Module } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { MicroclusterModule, runDaemon } from '@microcluster/nest';
import { ClusterLocksModule } from '@microcluster/services/locks';
import { ClusterQueueModule, JobHandler, JobQueue } from '@microcluster/services/queue';
import { ClusterScheduleModule, OncePerCluster } from '@microcluster/services/schedule';
import { recordStart, serveQueue } from './queue-load.mjs';

const FILL_BATCH = 500;

const { stateDir, handlers, options } = JSON.parse(process.argv[2]);

class Jobs {}

/** Defines a decorated method without a compiler. */
function defineMethod(key, value, ...decorators) {
  const descriptor = { value, writable: true, configurable: true };
  Object.defineProperty(Jobs.prototype, key, descriptor);
  for (const decorator of decorators) decorator(Jobs.prototype, key, descriptor);
}

for (const { name, concurrency } of handlers) {
  defineMethod(name, (job) => recordStart(job), JobHandler(name, { concurrency }));
}
const monthInHalfAYear = ((new Date().getMonth() + 6) % 12) + 1;
defineMethod('yearly', () => {}, OncePerCluster(), Cron(`0 0 1 ${monthInHalfAYear} *`));

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({ stateDir, version: '1.0.0' }),
    ScheduleModule.forRoot(),
    ClusterScheduleModule.forRoot(),
    ClusterLocksModule.forRoot(),
    ClusterQueueModule.forRoot(options),
  ],
  providers: [Jobs],
})(ApplicationModule);

let queue;
await runDaemon(ApplicationModule, {
  logger: ['error'],
  configure: (app) => void (queue = app.get(JobQueue)),
});

serveQueue({
  add: async (name) => (await queue.add(name)).id,
  async fill(name, count) {
    for (let left = count; left > 0; left -= FILL_BATCH) {
      await Promise.all(Array.from({ length: Math.min(left, FILL_BATCH) }, () => queue.add(name)));
    }
  },
  pause: (name) => queue.pause(name),
  resume: (name) => queue.resume(name),
  wake() {},
  async isDrained(name) {
    const summary = (await queue.summaries()).find((entry) => entry.name === name);
    return summary.delayed + summary.waiting + summary.active + summary.failed === 0;
  },
  async reset() {},
});
