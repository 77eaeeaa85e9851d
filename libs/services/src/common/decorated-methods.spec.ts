import { DiscoveryService } from '@nestjs/core';
import { Cron, Interval, ScheduleModule, SchedulerRegistry, Timeout } from '@nestjs/schedule';
import { expect, it } from 'vitest';
import { ClusterLocksModule } from '../locks/index.js';
import { Singleton, SINGLETONS } from '../locks/singletons.js';
import { ClusterQueueModule } from '../queue/index.js';
import { JOB_HANDLERS, JobHandler } from '../queue/job-handler.js';
import { ClusterSchedule, ClusterScheduleModule, OncePerCluster } from '../schedule/index.js';
import { captureLog, startMember } from '../services.fixture.js';

const DECORATORS = {
  once: OncePerCluster(),
  cron: Cron('@yearly'),
  monthly: Cron('@monthly'),
  interval: Interval(3_600_000),
  timeout: Timeout(3_600_000),
  singleton: Singleton({ name: 'task' }),
  handler: JobHandler('a'),
  otherHandler: JobHandler('b'),
};

/** @param levels the decorators of `run()` in each class, from the base class down */
function subclass(levels) {
  const Parent = levels.reduce((Base, names) => {
    class Level extends Base {
      run() {}
    }
    const descriptor = Object.getOwnPropertyDescriptor(Level.prototype, 'run');
    for (const name of names.match(/\w+/g) ?? [])
      DECORATORS[name](Level.prototype, 'run', descriptor);
    return Level;
  }, Object);
  return class Jobs extends Parent {};
}

/** Starts a member, and lists everything that would call a method of the provider. */
async function triggersOf(provider) {
  const modules = [ScheduleModule, ClusterScheduleModule, ClusterLocksModule, ClusterQueueModule];
  const { get } = await startMember({
    imports: modules.map((module) => module.forRoot()),
    providers: [provider],
  });
  const nest = get(SchedulerRegistry);
  const namesOf = (kind) => kind.find(get(DiscoveryService), ({ options }) => options.name).keys();
  return [
    ...[...nest.getCronJobs(), ...nest.getIntervals(), ...nest.getTimeouts()].map(() => 'nest'),
    ...(await get(ClusterSchedule).list()).map(({ schedule }) => schedule),
    ...namesOf(SINGLETONS),
    ...namesOf(JOB_HANDLERS),
  ];
}

it.each([
  [['cron once'], ['@yearly (UTC)']],
  [['cron once', 'monthly'], ['@monthly (UTC)']],
  [['cron once', '', 'interval'], ['every 3600000 ms']],
  [['interval', 'cron once'], ['@yearly (UTC)']],
  [['cron once', 'handler'], ['a']],
  [
    ['singleton handler', ''],
    ['task', 'a'],
  ],
  [['singleton', 'timeout'], ['nest']],
  [['singleton', 'cron once'], ['@yearly (UTC)']],
  [['handler', 'otherHandler'], ['b']],
  [['handler', 'singleton', ''], ['task']],
  [
    ['handler', 'handler cron'],
    ['nest', 'a'],
  ],
])('gives a method with the decorators %j the triggers %j', async (levels, expected) => {
  captureLog();
  expect(await triggersOf(subclass(levels))).toEqual(expected);
});

it('hides an override from Nest if a factory creates the instance', async () => {
  const Jobs = subclass(['cron once', 'monthly']);
  const provider = { provide: 'jobs', useFactory: async () => new Jobs() };
  expect(await triggersOf(provider)).toEqual(['@monthly (UTC)']);
});

it('does not schedule an override without a schedule, and logs that', async () => {
  const log = captureLog();
  expect(await triggersOf(subclass(['cron once', '']))).toEqual([]);
  expect(log).toEqual([expect.stringContaining('do not apply to its override Jobs.run()')]);
});

it('rejects @Timeout() on an override of a @OncePerCluster() method', async () => {
  await expect(triggersOf(subclass(['cron once', 'timeout']))).rejects.toThrow('@Timeout() counts');
});
