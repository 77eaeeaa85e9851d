/** The loop never runs two rounds at a time, and none after a stop. */
import { getEventListeners, once } from 'node:events';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { timeLimit } from './time-limit.js';
import { eventually } from './app/app.fixture.js';
import { BackgroundLoop, type BackgroundLoopOptions } from './background-loop.js';

const aborted = (signal: AbortSignal): Promise<number> =>
  new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(new Error('interrupted')), { once: true });
  });

describe('a background loop', () => {
  it('repeats rounds, and reports a failed round and continues', async () => {
    let rounds = 0;
    const errors: unknown[] = [];
    const loop = new BackgroundLoop({
      round: async () => {
        rounds += 1;
        if (rounds === 2) throw new Error('round 2');
        return 1;
      },
      retryDelayMs: 1,
      onError: (error) => errors.push(error),
    });

    loop.wake();
    await eventually('four rounds', async () => rounds >= 4);
    await loop.stop();

    expect(errors).toEqual([new Error('round 2')]);
  });

  it('schedules no further round if a round returns Infinity', async () => {
    let rounds = 0;
    const loop = new BackgroundLoop({
      round: async () => {
        rounds += 1;
        return Infinity;
      },
      onError: () => undefined,
    });

    loop.wake();
    await once(timeLimit(50), 'abort');
    await loop.stop();

    expect(rounds).toBe(1);
  });

  it('runs one more round if it is woken during a round', async () => {
    let rounds = 0;
    let finish = (): void => undefined;
    const loop = new BackgroundLoop({
      round: async () => {
        rounds += 1;
        if (rounds === 1) await new Promise<void>((resolve) => (finish = resolve));
        return 60_000;
      },
      onError: () => undefined,
    });

    loop.wake();
    loop.wake();
    expect(rounds).toBe(1);
    finish();
    await eventually('a second round', async () => rounds === 2);
    await loop.stop();
  });

  it('interrupts the current round on a pause, and resumes when all pauses have ended', async () => {
    let rounds = 0;
    const errors: unknown[] = [];
    const loop = new BackgroundLoop({
      round: (signal) => {
        rounds += 1;
        return rounds === 1 ? aborted(signal) : Promise.resolve(60_000);
      },
      onError: (error) => errors.push(error),
    });
    loop.wake();

    const resumes = await Promise.all([loop.pause(), loop.pause()]);
    loop.wake();
    resumes[0]?.();
    resumes[0]?.();
    expect(rounds).toBe(1);
    resumes[1]?.();
    await eventually('the next round', async () => rounds === 2);
    await loop.stop();

    expect(errors, 'an interruption is not a failure').toEqual([]);
  });

  it('waits for the current round on stop, and starts no other', async () => {
    let rounds = 0;
    let isDone = false;
    const loop = new BackgroundLoop({
      round: async (signal) => {
        rounds += 1;
        await aborted(signal).catch(() => undefined);
        isDone = true;
        return 0;
      },
      onError: () => undefined,
    });
    loop.wake();

    await loop.stop();
    loop.wake();
    await loop.stop();

    expect({ rounds, isDone }).toEqual({ rounds: 1, isDone: true });
  });
});

describe('a scheduled round loop', () => {
  /** A loop on a fake clock that records when each round starts. */
  function scheduled(round: BackgroundLoopOptions['round'] = () => undefined) {
    vi.useFakeTimers({ now: 0 });
    onTestFinished(() => void vi.useRealTimers());
    const starts: number[] = [];
    const loop = new BackgroundLoop({
      round: (signal) => {
        starts.push(Date.now());
        return round(signal);
      },
      onError: () => undefined,
    });
    return { loop, starts };
  }
  const slowRound = () => new Promise<void>((resolve) => setTimeout(resolve, 15));

  it('keeps a fixed rate, and skips a round while another is running', async () => {
    const { loop, starts } = scheduled(slowRound);
    loop.schedule({ intervalMs: 10 });
    await vi.advanceTimersByTimeAsync(50);
    expect(starts).toEqual([10, 30, 50]);
  });

  it('lets isDue skip a round, or request one during another', async () => {
    const { loop, starts } = scheduled(slowRound);
    loop.schedule({ intervalMs: 10, isDue: () => [20, 30].includes(Date.now()) });
    await vi.advanceTimersByTimeAsync(100);
    expect(starts).toEqual([20, 35]);
  });

  it('replaces the previous schedule', async () => {
    const { loop, starts } = scheduled();
    loop.schedule({ intervalMs: 10 });
    loop.schedule({ intervalMs: 10, firstDelayMs: 1 });
    await vi.advanceTimersByTimeAsync(25);
    expect(starts).toEqual([1, 11, 21]);
  });

  it('does not retry a failed round before the next one is due', async () => {
    const { loop, starts } = scheduled(() => Promise.reject(new Error('failed')));
    loop.schedule({ intervalMs: 5000 });
    await vi.advanceTimersByTimeAsync(10_000);
    expect(starts).toEqual([5000, 10_000]);
  });

  it('aborts the round with the reason of the stop, and leaves no timer', async () => {
    const reason = new Error('stopping');
    let seen: unknown;
    const { loop } = scheduled((signal) => aborted(signal).finally(() => (seen = signal.reason)));
    loop.schedule({ intervalMs: 10 });
    loop.wake();
    await loop.stop(reason);
    loop.schedule({ intervalMs: 10 });
    expect([seen, vi.getTimerCount()]).toEqual([reason, 0]);
  });
});

describe('a loop that runs until a signal aborts', () => {
  function running(options: BackgroundLoopOptions, firstDelayMs?: number) {
    vi.useFakeTimers({ now: 0 });
    onTestFinished(() => void vi.useRealTimers());
    const starts: number[] = [];
    const stop = new AbortController();
    const loop = new BackgroundLoop({
      ...options,
      round: (signal) => {
        starts.push(Date.now());
        return options.round(signal);
      },
    });
    return { loop, starts, stop, ended: loop.run(stop.signal, firstDelayMs) };
  }

  it('waits for the first delay, and leaves no timer or listener', async () => {
    const { starts, stop, ended } = running({ round: async () => 10 }, 5);
    await vi.advanceTimersByTimeAsync(30);
    // Unit tests share a process, so a poll of another file can also have set a fake timer by now.
    const timers = vi.getTimerCount();
    stop.abort();
    await ended;
    expect(starts).toEqual([5, 15, 25]);
    expect(vi.getTimerCount()).toBe(timers - 1);
    expect(getEventListeners(stop.signal, 'abort')).toEqual([]);
  });

  it('backs off in spite of wakes, and starts over after a success', async () => {
    const { loop, starts } = running({
      round: async () => (Date.now() === 60 ? 100 : Promise.reject(new Error('failed'))),
      backoff: { firstMs: 10, maxMs: 30 },
      onError: () => undefined,
    });
    await vi.advanceTimersByTimeAsync(5);
    loop.wake();
    await vi.advanceTimersByTimeAsync(170);
    expect(starts).toEqual([0, 10, 30, 60, 160, 170]);
  });

  it('coalesces the wakes of one turn', async () => {
    const { loop, starts } = running({ round: () => undefined, coalesce: true });
    await loop.settled();
    loop.wake();
    loop.wake();
    expect(starts).toHaveLength(1);
    await vi.advanceTimersByTimeAsync(10);
    expect(starts).toHaveLength(2);
  });

  it('keeps the first delayed wake, and drops it if a round begins earlier', async () => {
    const { loop, starts } = running({ round: () => undefined });
    loop.wakeAfter(10);
    loop.wakeAfter(5);
    await vi.advanceTimersByTimeAsync(20);
    loop.wakeAfter(10);
    loop.wake();
    await vi.advanceTimersByTimeAsync(20);
    expect(starts).toEqual([0, 10, 20]);
  });
});
