/** The error for a request that needs a leader while this member reaches none. The caller can retry. */
import { explain } from './hints.js';
import type { MicroclusterError } from './microcluster-error.js';
import { REASONS } from './reasons.js';
import { specificError } from './specific-error.js';

/** The note for a removal, and for its dry run. */
export const REMOVAL_NEEDS_QUORUM = 'No member can be removed without a quorum';

/** @param note a sentence that follows the hint */
export function noLeader(note = '', cause?: unknown): MicroclusterError {
  const text = explain(REASONS.NO_LEADER);
  const message = note === '' ? text : `${text}. ${note}`;
  return specificError('NO_LEADER', message, { cause, verbatim: true });
}
