/** Tests the restart back-off, and the child's detection of a hung parent (the dead man's switch). */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Backoff } from './backoff.js';
import { DeadMansSwitch } from './dead-mans-switch.js';

describe('Backoff', () => {
  it('doubles from 100 ms to 10 s, and resets after a minute of running', () => {
    const backoff = new Backoff();
    const delays = Array.from({ length: 9 }, () => backoff.next(5));

    expect(delays).toEqual([100, 200, 400, 800, 1600, 3200, 6400, 10_000, 10_000]);
    expect(backoff.next(60_000)).toBe(100);
  });
});

describe('DeadMansSwitch', () => {
  beforeEach(() => {
    vi.useFakeTimers();
  });
  afterEach(() => {
    vi.useRealTimers();
  });

  function make() {
    const ping = vi.fn<() => void>();
    const onSilent = vi.fn<() => Promise<void>>(async () => undefined);
    return {
      ping,
      onSilent,
      guard: new DeadMansSwitch({ intervalMs: 1_000, silenceMs: 10_000 }, { ping, onSilent }),
    };
  }

  it('fires repeatedly after ten seconds without a response, with one ping outstanding', async () => {
    const { ping, onSilent, guard } = make();
    await vi.advanceTimersByTimeAsync(10_000);
    expect(onSilent).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1_000);
    expect(onSilent).toHaveBeenCalledTimes(1);
    await vi.advanceTimersByTimeAsync(3_000);
    expect(onSilent).toHaveBeenCalledTimes(4);
    expect(ping).toHaveBeenCalledTimes(1);
    guard.close();
  });

  it('waits longer while the application is inside a transaction', async () => {
    const onSilent = vi.fn<() => Promise<void>>(async () => undefined);
    const watch = { intervalMs: 1_000, silenceMs: 3_000, transactionSilenceMs: 10_000 };
    const guard = new DeadMansSwitch(watch, { ping: () => undefined, onSilent });
    guard.isInTransaction = true;
    await vi.advanceTimersByTimeAsync(10_000);
    expect(onSilent).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1_000);
    expect(onSilent).toHaveBeenCalledTimes(1);
    guard.close();
  });

  it('aborts its action when the application responds again', async () => {
    const signals: AbortSignal[] = [];
    const onSilent = (resumed: AbortSignal) => new Promise<void>(() => signals.push(resumed));
    const watch = { intervalMs: 1_000, silenceMs: 3_000 };
    const guard = new DeadMansSwitch(watch, { ping: () => undefined, onSilent });
    await vi.advanceTimersByTimeAsync(10_000);
    expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
    guard.recordPong();
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
    guard.close();
  });

  it('does not fire while pings get responses, even late ones', async () => {
    const { ping, onSilent, guard } = make();
    for (let second = 0; second < 60; second += 1) {
      await vi.advanceTimersByTimeAsync(1_000);
      if (second % 8 === 0) guard.recordPong();
    }
    expect(onSilent).not.toHaveBeenCalled();
    expect(ping.mock.calls.length).toBeGreaterThan(5);
    guard.close();
    await vi.advanceTimersByTimeAsync(60_000);
    expect(onSilent).not.toHaveBeenCalled();
  });
});
