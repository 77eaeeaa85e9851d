/** Node's own timers and clocks, captured once. Import `timers.ts`, not this file. */
import { performance } from 'node:perf_hooks';
import timers from 'node:timers';
import { scheduler } from 'node:timers/promises';
import { withoutFake } from './without-fake.js';

export const systemClock = {
  setTimeout: withoutFake(timers.setTimeout, 'setTimeout'),
  clearTimeout: withoutFake(timers.clearTimeout, 'clearTimeout'),
  setInterval: withoutFake(timers.setInterval, 'setInterval'),
  clearInterval: withoutFake(timers.clearInterval, 'clearInterval'),
  setImmediate: withoutFake(timers.setImmediate, 'setImmediate'),
  Date: withoutFake(Date, 'Date'),
  performance,
};

/** When `performance.now()` was 0, in milliseconds on the monotonic clock that all processes of the machine share. */
export const startedAt =
  Number(withoutFake(process.hrtime, 'hrtime').bigint()) / 1e6 - performance.now();

/** Fake timers replace the functions of `node:timers/promises`, but not its scheduler. */
export const wait = scheduler.wait.bind(scheduler);
