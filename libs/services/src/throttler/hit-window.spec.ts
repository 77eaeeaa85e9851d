import { ThrottlerStorageService } from '@nestjs/throttler';
import fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { HitWindow } from './hit-window.js';

const rules = fc.record({
  ttlMs: fc.constantFrom(1_000, 5_000),
  limit: fc.nat(4),
  blockMs: fc.constantFrom(0, 1_000, 9_000),
});
const pauses = fc.array(fc.constantFrom(0, 100, 1_000, 3_000), { maxLength: 30 });

it("allows and blocks the same requests as Nest's own storage", async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  await fc.assert(
    fc.asyncProperty(rules, pauses, async (rule, steps) => {
      const [nest, window] = [new ThrottlerStorageService(), new HitWindow()];
      try {
        for (const pauseMs of steps) {
          vi.setSystemTime(Date.now() + pauseMs);
          const { isBlocked, totalHits } = await nest.increment(
            'key',
            rule.ttlMs,
            rule.limit,
            rule.blockMs,
            'default',
          );
          expect(window.hit(rule, Date.now()).record).toMatchObject({ isBlocked, totalHits });
        }
      } finally {
        nest.onApplicationShutdown();
      }
    }),
  );
});

it('decides like one member if each hit arrives before the next request', () => {
  fc.assert(
    fc.property(rules, pauses, fc.infiniteStream(fc.nat(2)), (rule, steps, members) => {
      const [single, ...windows] = Array.from({ length: 4 }, () => new HitWindow());
      let now = 0;
      for (const pauseMs of steps) {
        now += pauseMs;
        const chosen = windows[members.next().value];
        const { record, change } = chosen.hit(rule, now);
        expect(record).toEqual(single.hit(rule, now).record);
        for (const other of windows.filter((window) => window !== chosen && change.isCounted)) {
          other.addRemote(rule.ttlMs, change.startsBlock ? rule.blockMs : 0, now);
        }
      }
    }),
  );
});
