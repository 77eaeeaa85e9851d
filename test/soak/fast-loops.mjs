/**
 * Makes the background loops of this process run their rounds without long pauses. Timeouts keep their lengths. Import
 * it before the framework, which captures Node's timers when it is loaded.
 */
import timers from 'node:timers';

/** The longest pause between two rounds, in milliseconds. */
export const pace = { pauseMs: 1_000 };
/** An interval cannot be changed, so it ticks this often and skips its callback. */
const TICK_MS = 10;
/** The first frame of a stack that is in our packages, and is not a helper for timers. */
const CALLER = /^.*\/libs\/\w+\/dist\/(?!timers|root-context|common\/signals).*$/m;

/** How often the loops and intervals of each file have been woken by their timers. @type {Record<string, number>} */
export const rounds = {};

/** @type {() => string | undefined} */
function callingFile() {
  const [caller = ''] = CALLER.exec(new Error().stack) ?? [];
  return /([\w-]+)\.js/.exec(caller)?.[1];
}

/** @type {(loop: string) => void} */
function count(loop) {
  rounds[loop] = (rounds[loop] ?? 0) + 1;
}

let isFiring = false;
const { setTimeout, setInterval } = timers;
timers.setTimeout = (callback, ms, ...rest) => {
  if (callingFile() !== 'background-loop') return setTimeout(callback, ms, ...rest);
  const fire = () => {
    isFiring = true;
    callback();
    isFiring = false;
  };
  return setTimeout(fire, Math.min(ms, pace.pauseMs));
};
timers.setInterval = (callback, ms, ...rest) => {
  const loop = callingFile();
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

/** A loop belongs to the file that starts it. @type {WeakMap<object, string | undefined>} */
const owners = new WeakMap();
const { BackgroundLoop } = await import('@microcluster/nest/timers');
for (const name of ['run', 'schedule', 'wake']) {
  const method = BackgroundLoop.prototype[name];
  BackgroundLoop.prototype[name] = function (...args) {
    if (!owners.has(this)) owners.set(this, callingFile());
    if (isFiring && name === 'wake') count(owners.get(this));
    return method.apply(this, args);
  };
}
