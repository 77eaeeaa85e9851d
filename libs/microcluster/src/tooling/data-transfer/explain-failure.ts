/** Says why a transfer failed, and whether it has changed anything. */
import { QueryFailedError, QueryRunnerAlreadyReleasedError } from 'typeorm';
import { isGoPeer } from '../../client/peer-kind.js';
import { errorMessage } from '../../errors/causes.js';
import { isClientError } from '../../errors/client-error.js';

export function explainFailure(
  error: unknown,
  direction: 'import' | 'export',
  isCommitPossible: boolean,
): string {
  const unchanged = `Nothing was ${direction}ed.`;
  const reason = reasonOf(error, direction === 'import' ? 'source' : 'target');
  if (reason.endsWith(unchanged)) return reason;
  const outcome = isCommitPossible
    ? `Either all rows were ${direction}ed or none. Count the rows of one table to find out.`
    : unchanged;
  return `${reason.replace(/\.$/, '')}. ${outcome}`;
}

function reasonOf(error: unknown, server: string): string {
  const message = errorMessage(error);
  if (error instanceof QueryRunnerAlreadyReleasedError) {
    return `The connection to the ${server} was lost`;
  }
  if (error instanceof QueryFailedError) {
    const detail = 'detail' in error && error.detail ? `. ${String(error.detail)}` : '';
    return `A statement failed in the ${server}: ${message}${detail}`;
  }
  if (!isClientError(error)) return message;
  if (isGoPeer(error)) return 'This member does not support the command. Upgrade it first';
  // Remove the advice about the imported file, which the user has never seen.
  return message.replace(' "PRAGMA foreign_key_check" lists those in the file.', '');
}
