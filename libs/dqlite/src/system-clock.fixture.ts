/** Replaces `system-clock.ts` in this repository's unit tests (see vitest.config.ts), which drive code with fake timers. */
import { scheduler } from 'node:timers/promises';

export const systemClock = globalThis;
export const startedAt = 0;
export const wait = scheduler.wait.bind(scheduler);
