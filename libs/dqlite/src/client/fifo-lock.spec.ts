/** Ordering, handoff, timeouts and cancellation. */
import { describe, expect, it } from 'vitest';
import { DqliteError } from '../errors/index.js';
import { Deadline } from './deadline.js';
import { FifoLock } from './fifo-lock.js';

const soon = (): Deadline => new Deadline({ deadlineMs: 60_000 });

describe('FifoLock', () => {
  it('serves waiters in order and does not let a new caller overtake them', async () => {
    const lock = new FifoLock('Waiting');
    const order: number[] = [];
    expect(lock.tryAcquire()).toBe(true);
    const waiters = [1, 2, 3].map(async (n) => {
      await lock.acquire(soon());
      order.push(n);
      lock.release();
    });

    lock.release();
    expect(lock.tryAcquire()).toBe(false); // Already handed to the first waiter.
    await Promise.all(waiters);

    expect(order).toEqual([1, 2, 3]);
    expect(lock.taken).toBe(0);
  });

  it('hands the lock over synchronously in release()', () => {
    const lock = new FifoLock('Waiting');
    const order: string[] = [];
    const rejected = (error: DqliteError): never => {
      throw error;
    };
    lock.request(soon(), () => order.push('first'), rejected);
    lock.request(soon(), () => order.push('second'), rejected);
    order.push('released');

    lock.release();
    order.push('afterwards');

    expect(order).toEqual(['first', 'released', 'second', 'afterwards']);
  });

  it('allows as many holders as it has slots', () => {
    const lock = new FifoLock('Waiting', 2);

    expect([lock.tryAcquire(), lock.tryAcquire(), lock.tryAcquire()]).toEqual([true, true, false]);
  });

  it('rejects a waiter at its deadline and serves the next', async () => {
    const lock = new FifoLock('Waiting for the lock');
    lock.tryAcquire();
    const impatient = lock.acquire(new Deadline({ deadlineMs: 10 }));
    const patient = lock.acquire(soon());

    await expect(impatient).rejects.toMatchObject({ code: 'TIMEOUT', message: /the lock/ });
    lock.release();
    await expect(patient).resolves.toBeUndefined();
  });

  it('rejects a waiter that is canceled', async () => {
    const lock = new FifoLock('Waiting');
    lock.tryAcquire();
    const controller = new AbortController();
    const waiter = lock.acquire(new Deadline({ signal: controller.signal }));
    controller.abort();

    await expect(waiter).rejects.toMatchObject({ code: 'ABORTED' });
    expect(lock.waiting).toBe(0);
    lock.release();
    expect(lock.taken).toBe(0);
  });

  it('rejects current and future waiters when it is closed', async () => {
    const lock = new FifoLock('Waiting');
    lock.tryAcquire();
    const waiter = lock.acquire(soon());
    lock.close(new DqliteError('CLOSED', { what: 'The queue' }));

    await expect(waiter).rejects.toMatchObject({ code: 'CLOSED' });
    await expect(lock.acquire(soon())).rejects.toMatchObject({ code: 'CLOSED' });
  });
});
