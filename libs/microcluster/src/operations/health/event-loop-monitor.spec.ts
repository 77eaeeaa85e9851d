/** The watch on an event loop that really stands still. */
import { setTimeout as wait } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { decideLive } from './decide-health.js';
import { EventLoopMonitor } from './event-loop-monitor.js';
import { failuresOf, healthReport } from './health-report.js';

let watch: EventLoopMonitor;

beforeEach(() => {
  watch = new EventLoopMonitor(500);
  watch.onModuleInit();
});

afterEach(() => {
  watch.onApplicationShutdown();
});

/** Lets nothing else happen in this process. */
function blockEventLoop(milliseconds: number): void {
  const end = performance.now() + milliseconds;
  while (performance.now() < end);
}

function failures(): string {
  return failuresOf(healthReport(decideLive({ databaseProcess: 'running', eventLoop: watch })));
}

it('fails who asks after a stall, and no longer when the loop turns on time again', async () => {
  blockEventLoop(600);
  expect(failures()).toMatch(
    /^event-loop: it stood still for \d+\.\d s, longer than 0\.5 s; look for/,
  );
  // Who waited for the loop comes after the look that was due.
  await wait(1);
  expect(failures()).toMatch(/^event-loop: /);
  await expect.poll(failures).toBe('');
});

it('does not fail while it is not watched', () => {
  watch.onApplicationShutdown();
  blockEventLoop(600);
  expect(failures()).toBe('');
});
