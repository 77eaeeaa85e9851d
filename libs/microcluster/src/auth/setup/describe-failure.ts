/** Rewords the failure of a bootstrap or join for a customer who has only a browser. */
import { errorMessage } from '../../errors/causes.js';
import { explainCommandError, findReason, findSystemProblem } from '../../errors/hints.js';
import { isMicroclusterError } from '../../errors/microcluster-error.js';
import { fillTemplate } from '../../errors/template.js';

/** Tables, Go types, commands, flags and variables. */
const INTERNAL =
  /\bcore_\w|\bCore[A-Z]|SQLITE_|MICROCLUSTER_|\s--[a-z]|\b(?:microctl|systemctl|tokens add|timedatectl|ch(?:own|mod|attr)|dmesg|(?:df|mount) -)/;

/**
 * Returns the catalog's wording for the error's own reason. The reason of a cause does not count, because it may belong
 * to a request of an application's hook. Any other failure keeps its text, without the clauses that need a shell or name
 * internals.
 */
export function describeFailure(error: unknown): string {
  if (isMicroclusterError(error, 'LISTENER_ALREADY_RUNNING', 'LISTEN_FAILED')) {
    const wording = findSystemProblem('listen', error.cause)?.browser;
    const { address, port } = Object(error.cause);
    if (wording !== undefined) return fillTemplate(wording, { address, port });
  } else if (isMicroclusterError(error)) {
    const wording = findReason(error.reason ?? '')?.browser;
    const [cause] = errorMessage(error.cause ?? error).split('; ');
    if (wording !== undefined) return fillTemplate(wording, { cause });
  }
  const clauses = explainCommandError(error, false).split('; ');
  const shown = clauses.filter((clause) => !INTERNAL.test(clause));
  if (shown.length === clauses.length) return shown.join('; ');
  return `${shown.join('; ') || 'The operation has failed'}. Try again, and contact your vendor if it fails again`;
}
