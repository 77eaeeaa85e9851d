import { expect, it } from 'vitest';
import { requireDistinctName, requireTokenName } from '../../cluster/join/admit.js';
import {
  memberExists,
  tokenExpired,
  tokenInUse,
  tokenNotFound,
} from '../../database/sql/database-errors.js';
import { errorMessage } from '../../errors/causes.js';
import { explain } from '../../errors/hints.js';
import { noLeader } from '../../errors/no-leader.js';
import { PROBLEMS } from '../../errors/problems.js';
import { describeExtensionsMismatch } from '../../protocol/extensions.js';
import { describeFailure } from './describe-failure.js';

const INTERNAL = /core_|Core[A-Z]|ctl\b|tokens add| --\w|chown|dmesg|MICROCLUSTER/;

function thrownBy(action: () => void): unknown {
  try {
    return action();
  } catch (error) {
    return error;
  }
}

it.each([
  [tokenNotFound(), 'was revoked'],
  [tokenExpired(), 'has expired'],
  [tokenInUse('n2'), 'Another machine is joining'],
  [thrownBy(() => requireTokenName({ name: 'n2', anyName: false }, 'n3', [])), 'for "n2". Enter'],
  [memberExists('name'), 'already has this name'],
  [thrownBy(() => requireDistinctName('N2', [{ name: 'n2' }])), 'already has this name'],
  [memberExists('address'), 'already has this address'],
  [memberExists('certificate'), 'copy of a member'],
  [describeExtensionsMismatch(['a'], ['a', 'b']), 'different releases'],
  [noLeader(), 'is not ready'],
  ['Cannot connect to [fd00::1]:8443: nothing listens there', 'at [fd00::1]:8443. Check'],
  ['UNIQUE constraint failed: core_token_records.name', 'The operation has failed. Try again'],
])('says what to do after the rejection "%s"', (cause, expected) => {
  const text = describeFailure(
    new Error(`2 join attempts were unsuccessful. Last error: ${errorMessage(cause)}`),
  );
  expect(text).toContain(expected);
  expect(text).not.toMatch(INTERNAL);
});

it('names no command for any problem of the catalog', () => {
  for (const problem of Object.values(PROBLEMS))
    expect(describeFailure(new Error(explain(problem)))).not.toMatch(INTERNAL);
});

it("does not mistake a hook's error for the cluster's", () => {
  const message = 'License server: Token expired; renew the license';
  expect(describeFailure(new Error(message))).toBe(message);
});
