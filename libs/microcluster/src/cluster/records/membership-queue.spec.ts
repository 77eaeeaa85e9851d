import { timeLimit } from '@microcluster/dqlite/time-limit';
import { describe, expect, it } from 'vitest';
import { statusOf } from '../../errors/error-mapping.js';
import { MembershipQueue } from './membership-queue.js';

/** A signal that never aborts. */
const { signal } = new AbortController();

/** A promise that an operation waits for until the test opens the gate. */
function closedGate(): { readonly gate: Promise<void>; readonly open: () => void } {
  let open = (): void => undefined;
  const gate = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { gate, open };
}

describe('MembershipQueue', () => {
  it('runs one operation at a time in arrival order, even after a failure', async () => {
    const queue = new MembershipQueue(10);
    const events: string[] = [];
    const operation = (name: string, fails: boolean) => async () => {
      events.push(`${name} begins`);
      await Promise.resolve();
      events.push(`${name} ends`);
      if (fails) throw new Error(name);
    };
    const results = await Promise.allSettled([
      queue.run(operation('a', false), signal),
      queue.run(operation('b', true), signal),
      queue.run(operation('c', false), signal),
    ]);
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
    expect(events).toEqual(['a begins', 'a ends', 'b begins', 'b ends', 'c begins', 'c ends']);
  });

  it('rejects operations while it is full, and accepts them again afterwards', async () => {
    const queue = new MembershipQueue(1);
    const { gate, open } = closedGate();
    const inside = [queue.run(() => gate, signal), queue.run(() => gate, signal)];
    await expect(queue.run(() => gate, signal)).rejects.toMatchObject({
      code: 'BUSY_MEMBERSHIP',
      status: 503,
    });
    open();
    await Promise.all(inside);
    await expect(queue.run(() => Promise.resolve('in'), signal)).resolves.toBe('in');
  });
});

describe('a queued operation', () => {
  it('leaves the queue when it is aborted, and never starts', async () => {
    const queue = new MembershipQueue(10);
    const { gate, open } = closedGate();
    const first = queue.run(() => gate, signal);
    const caller = new AbortController();
    let hasRun = false;
    const second = queue.run(async () => {
      hasRun = true;
    }, caller.signal);
    caller.abort(new Error('the client disconnected'));
    await expect(second).rejects.toThrow('the client disconnected');
    open();
    await first;
    await queue.run(() => Promise.resolve(), signal);
    expect(hasRun).toBe(false);
  });

  it('fails with 503 on timeout, as with a full queue', async () => {
    const queue = new MembershipQueue(10);
    const { gate, open } = closedGate();
    const first = queue.run(() => gate, signal);
    const failure: unknown = await queue
      .run(() => gate, timeLimit(20))
      .catch((error: unknown) => error);
    expect(failure).toMatchObject({ name: 'TimeoutError' });
    expect(statusOf(failure)).toBe(503);
    open();
    await first;
  });

  it('frees its slot when it leaves', async () => {
    const queue = new MembershipQueue(1);
    const { gate, open } = closedGate();
    const first = queue.run(() => gate, signal);
    const caller = new AbortController();
    const second = queue.run(() => gate, caller.signal);
    caller.abort(new Error('the client disconnected'));
    await expect(second).rejects.toThrow('the client disconnected');
    const third = queue.run(() => Promise.resolve('in'), signal);
    await expect(queue.run(() => gate, signal)).rejects.toMatchObject({
      code: 'BUSY_MEMBERSHIP',
    });
    open();
    await first;
    await expect(third).resolves.toBe('in');
  });

  it('keeps its position when operations before and after it leave', async () => {
    const queue = new MembershipQueue(10);
    const { gate, open } = closedGate();
    const events: string[] = [];
    const caller = new AbortController();
    const operation = (name: string) => async () => {
      events.push(`${name} begins`);
      await gate;
      events.push(`${name} ends`);
    };
    const staying = [queue.run(operation('a'), signal)];
    const leaving = [queue.run(operation('b'), caller.signal)];
    staying.push(queue.run(operation('c'), signal));
    leaving.push(queue.run(operation('d'), caller.signal));
    staying.push(queue.run(operation('e'), signal));
    caller.abort(new Error('the clients disconnected'));
    await Promise.allSettled(leaving);
    expect(events).toEqual(['a begins']);
    open();
    await Promise.all(staying);
    expect(events).toEqual(['a begins', 'a ends', 'c begins', 'c ends', 'e begins', 'e ends']);
  });

  it('is not aborted once it has started', async () => {
    const queue = new MembershipQueue(10);
    const { gate, open } = closedGate();
    const begun = closedGate();
    const caller = new AbortController();
    const first = queue.run(async () => {
      begun.open();
      await gate;
      return 'done';
    }, caller.signal);
    await begun.gate;
    caller.abort(new Error('the client disconnected'));
    const second = queue.run(() => Promise.resolve('in'), signal);
    open();
    await expect(first).resolves.toBe('done');
    await expect(second).resolves.toBe('in');
  });
});
