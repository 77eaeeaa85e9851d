import { getEventListeners } from 'node:events';
import { scheduler } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { addAbortHandler, removeAbortHandler } from './abort-handlers.js';
import { anySignal } from './any-signal.js';
import { Deadline } from './client/deadline.js';
import { FifoLock } from './client/fifo-lock.js';
import { sleep } from './timers.js';
import { untilAbort } from './until-abort.js';

const listenersOf = (signal: AbortSignal) => getEventListeners(signal, 'abort').length;

it('calls the handlers that the signal would call as listeners, in the same order', async () => {
  const step = fc.tuple(fc.constantFrom('add', 'remove', 'abort'), fc.nat(3));
  const run = (steps, add, remove) => {
    const controller = new AbortController();
    const calls: number[] = [];
    // Each handler also removes another one, which must not be called afterward.
    const handlers = [0, 1, 2, 3].map((at) => () => {
      calls.push(at);
      remove(controller.signal, handlers[(at + 2) % 4]);
    });
    for (const [action, at] of [...steps, ['abort']]) {
      if (action === 'abort') controller.abort();
      else (action === 'add' ? add : remove)(controller.signal, handlers[at]);
    }
    return calls;
  };
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
      expect(run(steps, addAbortHandler, removeAbortHandler)).toEqual(
        run(
          steps,
          (signal, handler) => signal.addEventListener('abort', handler),
          (signal, handler) => signal.removeEventListener('abort', handler),
        ),
      );
    }),
  );
});

it('leaves no listener after the last wait has ended', async () => {
  const { signal } = new AbortController();
  await Promise.all([sleep(1, { signal }), untilAbort(Promise.resolve(), signal)]);
  expect(listenersOf(signal)).toBe(0);
});

it('serves all kinds of waits with one listener, and ends them all', async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const lock = new FifoLock('The lock');
  await lock.acquire(new Deadline());
  const waits = Array.from({ length: 20 }, () => [
    sleep(60_000, { signal }),
    sleep(60_000, { signal: anySignal(signal) }),
    untilAbort(new Promise(() => undefined), signal),
    new Deadline({ signal }).pause(60_000, 'The pause'),
    new Promise<void>((resolve) => new Deadline({ signal }).onOver(resolve)),
    lock.acquire(new Deadline({ signal })),
  ]).flat();
  expect(listenersOf(signal)).toBe(1);

  controller.abort();
  await Promise.allSettled(waits);
  expect(listenersOf(signal)).toBe(0);
});

it("rejects an aborted sleep with Node's own error", async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const waits = [sleep(60_000, { signal }), scheduler.wait(60_000, { signal })];
  controller.abort('stop');
  const [own, nodes] = await Promise.all(waits.map((wait) => wait.catch((error) => error)));
  expect([own.name, own.code, own.cause]).toEqual([nodes.name, nodes.code, 'stop']);
});
