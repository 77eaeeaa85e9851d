/** The error for a request to the application while the cluster awaits a restore. */
import type { MicroclusterError } from './microcluster-error.js';
import { specificError } from './specific-error.js';

export function restoreAwaited(): MicroclusterError {
  return specificError(
    'RESTORE_AWAITED',
    'The cluster awaits a restore: the application has not started',
  );
}
