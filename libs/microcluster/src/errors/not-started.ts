/** The error for a request that arrives before the Nest lifecycle hooks have finished. */
import { MicroclusterError } from './microcluster-error.js';

export function notStarted(): MicroclusterError {
  return new MicroclusterError('UNAVAILABLE', { reason: 'The application has not started yet' });
}
