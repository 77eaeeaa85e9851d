import { addAbortListener, getEventListeners, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { anySignal } from './any-signal.js';
import { collectGarbage } from './garbage.fixture.js';

const listenersOf = (signal: AbortSignal) => getEventListeners(signal, 'abort').length;

describe('a combined signal', () => {
  it('has the state, the reason and the number of events that AbortSignal.any() gives', async () => {
    const step = fc.oneof(fc.nat(3), fc.array(fc.nat(20), { maxLength: 3 }));
    const run = (steps: (number | number[])[], combine: (all: AbortSignal[]) => AbortSignal) => {
      const controllers = Array.from({ length: 4 }, () => new AbortController());
      const signals = controllers.map(({ signal }) => signal);
      const events: number[] = [];
      for (const [at, sources] of steps.entries()) {
        if (typeof sources === 'number') controllers[sources]?.abort(at);
        else {
          signals.push(
            combine(sources.map((index) => signals[index % signals.length] as AbortSignal)),
          );
          signals.at(-1)?.addEventListener('abort', () => events.push(at));
        }
      }
      return [signals.map(({ aborted, reason }) => [aborted, reason]), events.toSorted()];
    };
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 15 }), (steps) => {
        expect(run(steps, (all) => anySignal(...all, undefined))).toEqual(
          run(steps, (all) => AbortSignal.any(all)),
        );
      }),
    );
  });

  it('leaves nothing in its other sources when it aborts', () => {
    const [longLived, request] = [new AbortController(), new AbortController()];
    const combined = anySignal(longLived.signal, request.signal);
    request.abort('done');
    expect([combined.reason, listenersOf(longLived.signal)]).toEqual(['done', 0]);
  });

  it('leaves nothing in a long-lived source after it is collected, even if it is nested', async () => {
    const { signal } = new AbortController();
    for (let round = 0; round < 100; round += 1)
      await sleep(0, undefined, { signal: anySignal(anySignal(signal)) });
    expect(listenersOf(signal)).toBe(1);
    await expect.poll(() => collectGarbage().then(() => listenersOf(signal))).toBe(0);
  });

  it('aborts after a collection if only a listener, or a signal that depends on it, needs it', async () => {
    const source = new AbortController();
    const heard = once(anySignal(anySignal(source.signal)), 'abort');
    const held = anySignal(anySignal(source.signal));
    for (let round = 0; round < 3; round += 1) await collectGarbage();
    source.abort('stop');
    await heard;
    expect(held.reason).toBe('stop');
  });

  it('aborts with a timeout signal from which other code has removed its listener', async () => {
    const combine = () => {
      const timeout = AbortSignal.timeout(500);
      const combined = anySignal(timeout);
      addAbortListener(timeout, () => undefined)[Symbol.dispose]();
      return combined;
    };
    const signal = combine();
    await expect.poll(() => collectGarbage().then(() => signal.aborted)).toBe(true);
  });

  it('is collected together with its sources, even if it has a listener', async () => {
    const listened = () => {
      const signal = anySignal(new AbortController().signal);
      signal.addEventListener('abort', () => undefined);
      return new WeakRef(signal);
    };
    const weak = listened();
    await expect.poll(() => collectGarbage().then(() => weak.deref())).toBeUndefined();
  });
});
