/** The errors of a write for which the members have too little memory or disk space. */
import { isDqliteError } from '@microcluster/dqlite';
import { causesOf } from './causes.js';
import { isMicroclusterError } from './microcluster-error.js';

/** Whether `error`, or one of its causes, is such an error. The write had no effect. */
export function isDatabaseFullError(error: unknown): boolean {
  return [...causesOf(error)].some(
    (cause) =>
      isMicroclusterError(cause, 'MEMORY_FULL', 'DISK_FULL') || isDqliteError(cause, 'DISK_FULL'),
  );
}
