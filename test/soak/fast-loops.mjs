/**
 * Makes the background loops of this process run their rounds without long pauses. Timeouts keep their lengths. Import
 * it before the framework, which captures Node's timers when it is loaded.
 */
import timers from 'node:timers';
import { scheduler } from 'node:timers/promises';

/** The longest pause between two rounds, in milliseconds. */
export const pace = { pauseMs: 1_000 };
/** An interval cannot be changed, so it ticks this often and skips its callback. */
const TICK_MS = 10;
/** The files whose timers separate the rounds of a loop. Every `setInterval()` counts too. */
const LOOP =
  /\/dist\/(?:.*\/)?(round-loop|background-loop|history-recorder|backup-schedule|space-guard|memory-guard|ip-watch)\.js/;
/** The first frame of a stack that is in our packages, and is not a helper for timers. */
const CALLER = /^.*\/libs\/\w+\/dist\/(?!timers|root-context|common\/signals).*$/m;

/** How often the timers of each file have fired. @type {Record<string, number>} */
export const rounds = {};

/** @type {(isInterval?: boolean) => string | undefined} */
function callingLoop(isInterval = false) {
  const [caller = ''] = CALLER.exec(new Error().stack) ?? [];
  if (caller.includes('withTimeout')) return undefined;
  return (isInterval ? /([\w-]+)\.js/ : LOOP).exec(caller)?.[1];
}

/** @type {(loop: string) => void} */
function count(loop) {
  rounds[loop] = (rounds[loop] ?? 0) + 1;
}

const { setTimeout, setInterval } = timers;
timers.setTimeout = (callback, ms, ...rest) => {
  const loop = callingLoop();
  if (loop === undefined) return setTimeout(callback, ms, ...rest);
  return setTimeout(() => (count(loop), callback()), Math.min(ms, pace.pauseMs));
};
timers.setInterval = (callback, ms, ...rest) => {
  const loop = callingLoop(true);
  if (loop === undefined) return setInterval(callback, ms, ...rest);
  let calledAt = performance.now();
  return setInterval(
    () => {
      if (performance.now() - calledAt < Math.min(ms, pace.pauseMs)) return;
      calledAt = performance.now();
      count(loop);
      callback();
    },
    Math.min(ms, TICK_MS),
  );
};

const wait = scheduler.wait.bind(scheduler);
scheduler.wait = (ms, options) => {
  const loop = callingLoop();
  return loop === undefined
    ? wait(ms, options)
    : wait(Math.min(ms, pace.pauseMs), options).then(() => count(loop));
};
