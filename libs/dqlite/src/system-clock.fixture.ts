/** Replaces `system-clock.ts` in this repository's unit tests (see vitest.config.ts), which drive code with fake timers. */
import { scheduler } from 'node:timers/promises';

/** Weak, so that a timer that has fired keeps nothing alive. */
const timers: WeakRef<NodeJS.Timeout>[] = [];

function tracked(timer: NodeJS.Timeout): NodeJS.Timeout {
  timers.push(new WeakRef(timer));
  return timer;
}

/** Reads the globals at each call, because a test can replace them at any time. */
export const systemClock = {
  setTimeout: (callback: () => void, ms: number) => tracked(setTimeout(callback, ms)),
  clearTimeout: (timer?: NodeJS.Timeout) => clearTimeout(timer),
  setInterval: (callback: () => void, ms: number) => tracked(setInterval(callback, ms)),
  clearInterval: (timer?: NodeJS.Timeout) => clearInterval(timer),
  setImmediate: (callback: () => void) => setImmediate(callback),
  get Date(): DateConstructor {
    return Date;
  },
  get performance(): typeof performance {
    return performance;
  },
};
export const startedAt = 0;
export const wait = scheduler.wait.bind(scheduler);

export function cancelTimers(): void {
  for (const timer of timers.splice(0)) clearTimeout(timer.deref());
}
