/** SQLite's own error message, without the address or path that the engine adds. */
import type { DqliteError } from '@microcluster/dqlite';

export function sqliteReason(error: DqliteError): string {
  return error.serverMessage ?? error.message;
}
