import { DqliteError } from '@microcluster/dqlite';
import { expect, it } from 'vitest';
import { ScriptProgress } from './script-progress.js';

const UNKNOWN = new DqliteError('OUTCOME_UNKNOWN', { address: 'a:1', reason: 'closed' });
const LOST = new DqliteError('LEADERSHIP_LOST', { address: 'a:1' }, { cause: UNKNOWN });

it.each([
  [0, 1, true, LOST, 'Nothing was committed'],
  [0, 5, false, UNKNOWN, 'Nothing was committed'],
  [0, 9, true, UNKNOWN, 'Statements 1 to 9 may or may not have been committed'],
  [
    7,
    8,
    true,
    LOST,
    'Statements 1 to 7 were committed. Statement 8 failed. Statement 9 did not run',
  ],
  [
    1,
    9,
    true,
    UNKNOWN,
    'Statement 1 was committed. Statements 2 to 9 may or may not have been committed',
  ],
  [
    8,
    9,
    true,
    new Error('No space for the result'),
    'Statements 1 to 8 were committed. Statement 9 may or may not have been committed',
  ],
])(
  'describes a commit at statement %i and a failure at %i (while committing: %s)',
  async (committed, failed, isCommit, error, expected) => {
    const progress = new ScriptProgress({ total: 9, hasRollback: false });
    progress.number = committed;
    if (committed > 0) await progress.commit(() => Promise.resolve());
    progress.number = failed;
    if (isCommit) await progress.commit(() => Promise.reject(error)).catch(() => undefined);

    expect(progress.describe(error)).toBe(expected);
  },
);
