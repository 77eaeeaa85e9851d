/** Tests of the error class and of the invariants of its catalog. */
import { describe, expect, it } from 'vitest';
import { DQLITE_ERRORS, DqliteError, isDqliteError } from './index.js';

describe('DqliteError', () => {
  it('fills the template and takes retry and outcome from the catalog', () => {
    const error = new DqliteError('NOT_LEADER', { address: '10.0.0.1:9000' });

    expect(error.message).toContain('10.0.0.1:9000');
    expect(error).toMatchObject({
      code: 'NOT_LEADER',
      retry: 'other-node',
      outcome: 'not-executed',
      name: 'DqliteError',
    });
  });

  it('lets the caller override retry and outcome, and keeps the cause', () => {
    const cause = new Error('ECONNRESET');
    const error = new DqliteError(
      'CONNECTION_LOST',
      { address: 'a:1', reason: 'reset' },
      { cause, retry: 'transaction', outcome: 'unknown', sqliteCode: 5 },
    );

    expect(error).toMatchObject({ cause, retry: 'transaction', outcome: 'unknown', sqliteCode: 5 });
  });

  it('is recognized by its brand, even from another copy of the package', () => {
    const foreign = Object.assign(new Error('x'), {
      [Symbol.for('@microcluster/dqlite/error')]: true,
      code: 'BUSY',
    });

    expect(isDqliteError(foreign)).toBe(true);
    expect(isDqliteError(foreign, 'BUSY', 'TIMEOUT')).toBe(true);
    expect(isDqliteError(foreign, 'TIMEOUT')).toBe(false);
    expect(isDqliteError(new Error('x'))).toBe(false);
    expect(isDqliteError(null)).toBe(false);
    expect(isDqliteError('BUSY')).toBe(false);
  });
});

describe('the catalog', () => {
  it.each(Object.entries(DQLITE_ERRORS))(
    '%s never advises a blind retry of an unknown outcome',
    (_, entry) => {
      expect(['unknown', 'committed'].includes(entry.outcome) && entry.retry !== 'none').toBe(
        false,
      );
    },
  );

  it.each(Object.entries(DQLITE_ERRORS))('%s has a message without a final period', (_, entry) => {
    expect(entry.template).not.toMatch(/[.\n]$/);
    expect(entry.template.length).toBeGreaterThan(5);
  });
});
