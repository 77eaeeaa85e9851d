/** Runs the monitor against an event loop that is really blocked. */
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

function blockEventLoop(milliseconds: number): void {
  const end = performance.now() + milliseconds;
  while (performance.now() < end);
}

function failures(): string {
  return failuresOf(healthReport(decideLive({ databaseProcess: 'running', eventLoop: watch })));
}

it('fails after a stall, and passes again once the loop is on time', async () => {
  blockEventLoop(600);
  expect(failures()).toMatch(
    /^event-loop: it was blocked for \d+\.\d s, longer than 0\.5 s; check for/,
  );
  // A probe that waited for the loop is handled after the overdue sample.
  await wait(1);
  expect(failures()).toMatch(/^event-loop: /);
  await expect.poll(failures).toBe('');
});

it('does not fail after the monitor has stopped', () => {
  watch.onApplicationShutdown();
  blockEventLoop(600);
  expect(failures()).toBe('');
});
