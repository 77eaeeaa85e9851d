import { QueryFailedError } from 'typeorm';
import { describe, expect, it } from 'vitest';
import { DqliteError, errorAfterCommit } from '../../errors/index.js';
import { currentOptions } from '../query-options.js';
import { retryCalls } from './retry-calls.js';

const DEADLINE_MS = 10_000;
const busy = new DqliteError('BUSY', { address: 'a:1', reason: 'database is locked' });
const unknown = new DqliteError('OUTCOME_UNKNOWN', {
  address: 'a:1',
  reason: 'the connection closed',
});

function failed(driverError: Error): QueryFailedError {
  return new QueryFailedError('COMMIT', [], driverError);
}

/** Work that fails with each of `errors` in turn, and then resolves with the number of calls. */
function failingWith(...errors: readonly Error[]): () => Promise<number> {
  let calls = 0;
  return () => {
    const error = errors[calls];
    calls += 1;
    return error === undefined ? Promise.resolve(calls) : Promise.reject(error);
  };
}

describe('retryCalls', () => {
  it('reports a committed attempt, although an earlier outcome was unknown', async () => {
    const committed = errorAfterCommit('The batch', busy);
    await expect(
      retryCalls(failingWith(unknown, committed), { idempotent: true }, DEADLINE_MS),
    ).rejects.toBe(committed);
  });

  it.each([
    ['a DqliteError', busy],
    ['a QueryFailedError', failed(busy)],
    ['the cause of an application error', new Error('no note was added', { cause: failed(busy) })],
  ])('retries a failure without effect that is reported as %s', async (_how, error) => {
    expect(await retryCalls(failingWith(error, error), {}, DEADLINE_MS)).toBe(3);
  });

  it.each([
    ['an application error', new Error('the name is taken')],
    ['a constraint violation', failed(new DqliteError('CONSTRAINT', { reason: 'UNIQUE' }))],
    ['an unknown outcome', failed(unknown)],
  ])('does not retry after %s, and rethrows it', async (_what, error) => {
    await expect(retryCalls(failingWith(error), {}, DEADLINE_MS)).rejects.toBe(error);
  });

  it('retries idempotent work after an unknown outcome', async () => {
    const work = failingWith(failed(unknown));
    expect(await retryCalls(work, { idempotent: true }, DEADLINE_MS)).toBe(2);
  });

  it('reports an unknown outcome even if a later attempt fails without effect', async () => {
    const first = failed(unknown);
    const work = failingWith(first, failed(new DqliteError('ABORTED', { what: 'A request' })));
    await expect(retryCalls(work, { idempotent: true }, DEADLINE_MS)).rejects.toBe(first);
  });

  it('shares one deadline between all attempts, and then throws the last error', async () => {
    const left: (number | undefined)[] = [];
    const lost = failed(new DqliteError('LEADERSHIP_LOST', { address: 'a:1' }));
    const work = () => {
      left.push(currentOptions().deadlineMs);
      return Promise.reject(lost);
    };
    await expect(retryCalls(work, { deadlineMs: 50 }, DEADLINE_MS)).rejects.toBe(lost);
    expect(left.length).toBeGreaterThan(1);
    expect(left).toEqual(left.toSorted((a, b) => (b ?? 0) - (a ?? 0)));
    expect(left[0]).toBeLessThanOrEqual(50);
  });

  it('stops retrying when its signal aborts', async () => {
    const cancelling = new AbortController();
    let calls = 0;
    const work = () => {
      calls += 1;
      cancelling.abort();
      return Promise.reject(failed(busy));
    };
    await expect(
      retryCalls(work, { signal: cancelling.signal }, DEADLINE_MS),
    ).rejects.toMatchObject({ code: 'ABORTED' });
    expect(calls).toBe(1);
  });
});
