/** How server failures map to retry decisions (dqlite-protocol.md, rules 8 and 10). */
import { describe, expect, it } from 'vitest';
import { DqliteError } from '../../errors/index.js';
import { endedError, failureError, lostError } from './server-failure.js';

const at = '10.0.0.1:9000';

describe('failureError', () => {
  it.each([
    [10_250, 'not leader', 'durable', 'NOT_LEADER', 'other-node', 'not-executed', true],
    [12, 'no database opened', 'none', 'NOT_LEADER', 'other-node', 'not-executed', true],
    [7, 'no more rows available', 'durable', 'NOT_LEADER', 'other-node', 'not-executed', true],
    [10_250, 'not leader', 'transaction', 'NOT_LEADER', 'transaction', 'not-executed', true],
    [9, 'interrupted', 'none', 'LEADERSHIP_LOST', 'other-node', 'not-executed', true],
    [1, 'nonempty statement tail', 'none', 'LEADERSHIP_LOST', 'other-node', 'not-executed', true],
    [7, 'out of memory', 'durable', 'SQL', 'none', 'rejected', false],
    [10_506, 'disk I/O error', 'durable', 'OUTCOME_UNKNOWN', 'none', 'unknown', true],
    [10_506, 'disk I/O error', 'none', 'LEADERSHIP_LOST', 'other-node', 'not-executed', true],
    [
      10_506,
      'disk I/O error',
      'transaction',
      'LEADERSHIP_LOST',
      'transaction',
      'not-executed',
      true,
    ],
    [4, 'abort', 'durable', 'OUTCOME_UNKNOWN', 'none', 'unknown', true],
    [0, 'not an error', 'durable', 'OUTCOME_UNKNOWN', 'none', 'unknown', true],
    [0, 'empty statement', 'none', 'LEADERSHIP_LOST', 'other-node', 'not-executed', true],
    [5, 'database is locked', 'durable', 'BUSY', 'statement', 'not-executed', false],
    [5, 'checkpoint in progress', 'durable', 'BUSY', 'statement', 'not-executed', false],
    [261, 'database is locked', 'none', 'BUSY', 'statement', 'not-executed', false],
    [
      517,
      'database is locked',
      'transaction',
      'BUSY_SNAPSHOT',
      'transaction',
      'not-executed',
      false,
    ],
    [2067, 'UNIQUE constraint failed: t.a', 'durable', 'CONSTRAINT', 'none', 'rejected', false],
    [787, 'FOREIGN KEY constraint failed', 'durable', 'CONSTRAINT', 'none', 'rejected', false],
    [522, 'disk I/O error', 'transaction', 'SQL', 'none', 'rejected', false],
    [778, 'disk I/O error', 'durable', 'OUTCOME_UNKNOWN', 'none', 'unknown', true],
    [778, 'disk I/O error', 'transaction', 'SQL', 'none', 'rejected', false],
    [778, 'disk I/O error', 'none', 'SQL', 'none', 'rejected', false],
    [10, 'disk I/O error', 'durable', 'OUTCOME_UNKNOWN', 'none', 'unknown', true],
    [12, 'no statement with the given id', 'none', 'SQL', 'none', 'rejected', false],
    [1, 'near "x": syntax error', 'durable', 'SQL', 'none', 'rejected', false],
    [1005, 'parse', 'none', 'SQL', 'none', 'rejected', false],
  ] as const)(
    'maps %i %j for effect %s to %s',
    (code, message, effect, name, retry, outcome, broken) => {
      const result = failureError({ code, message }, at, effect);

      expect(result.error).toMatchObject({ code: name, retry, outcome, sqliteCode: code });
      expect(result.error.serverMessage).toBe(message);
      expect(result.broken).toBe(broken);
    },
  );

  it.each([
    [10_506, 'the node lost its leadership'],
    [778, 'disk I/O error'],
  ])('names the cause of an unknown outcome with code %i', (code, cause) => {
    const { error } = failureError({ code, message: 'disk I/O error' }, at, 'durable');

    expect(error.message).toContain(cause);
  });
});

describe('lostError', () => {
  const cause = new Error('ECONNRESET');

  it.each([
    ['durable', true, 'OUTCOME_UNKNOWN', 'none'],
    ['durable', false, 'CONNECTION_LOST', 'other-node'],
    ['transaction', true, 'CONNECTION_LOST', 'transaction'],
    ['none', true, 'CONNECTION_LOST', 'other-node'],
  ] as const)('maps effect %s with sent: %s to %s', (effect, sent, code, retry) => {
    expect(lostError(cause, at, effect, sent)).toMatchObject({ code, retry, cause });
  });

  it('does not pass the error of another request to one that was never sent', () => {
    const timeout = new DqliteError('OUTCOME_UNKNOWN', { address: at, reason: 'x' });

    expect(lostError(timeout, at, 'durable', false)).toMatchObject({
      code: 'CONNECTION_LOST',
      outcome: 'not-executed',
    });
  });
});

describe('endedError', () => {
  const timeout = new DqliteError('TIMEOUT', { what: 'x', ms: 5 });
  const aborted = new DqliteError('ABORTED', { what: 'x' });

  it('reports an unknown outcome for an interrupted write', () => {
    expect(endedError(timeout, at, 'durable')).toMatchObject({
      code: 'OUTCOME_UNKNOWN',
      cause: timeout,
    });
    expect(endedError(aborted, at, 'durable')).toMatchObject({
      code: 'OUTCOME_UNKNOWN',
      cause: aborted,
    });
  });

  it('keeps the error code of other requests', () => {
    expect(endedError(timeout, at, 'none')).toBe(timeout);
    expect(endedError(aborted, at, 'none')).toMatchObject({
      code: 'ABORTED',
      outcome: 'not-executed',
    });
  });
});
