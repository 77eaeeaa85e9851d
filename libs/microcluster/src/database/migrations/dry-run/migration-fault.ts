/** Distinguishes a faulty migration from a dry run that failed for another reason. */
import { isDqliteError, type DqliteErrorCode } from '@microcluster/dqlite';
import { isMicroclusterError } from '../../../errors/microcluster-error.js';
import { SchemaUpdateError } from '../apply/schema-update-error.js';

const ENVIRONMENT_ERRORS: readonly DqliteErrorCode[] = [
  'ABORTED',
  'CLOSED',
  'NODE_CRASHED',
  'OUTCOME_UNKNOWN',
  'PROTOCOL',
  'TIMEOUT',
];
/** `SQLITE_NOMEM`, `SQLITE_INTERRUPT`, `SQLITE_IOERR` and `SQLITE_FULL`. */
const RESOURCE_ERRORS: readonly number[] = [7, 9, 10, 13];

/** Whether the migration itself caused `error`, so that it would also fail on the real database. */
export function isMigrationFault(error: unknown): error is SchemaUpdateError {
  if (!(error instanceof SchemaUpdateError) || !error.wasTried) return false;
  for (let current: unknown = error; current instanceof Error;) {
    // Only the cluster's limits have these codes. A shortage on the machine of a dry run is a `DqliteError`.
    if (isMicroclusterError(current, 'MEMORY_FULL', 'DISK_FULL')) return true;
    if (isDqliteError(current)) {
      const { code, retry, sqliteCode } = current;
      if (retry !== 'none' || ENVIRONMENT_ERRORS.includes(code)) return false;
      // The low byte is the primary result code.
      return sqliteCode === undefined || !RESOURCE_ERRORS.includes(sqliteCode & 0xff);
    }
    current = 'driverError' in current ? current.driverError : current.cause;
  }
  return true;
}
