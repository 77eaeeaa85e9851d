/** Validates database names, because some names crash a server (dqlite-protocol.md, "Requests"). */
import { DqliteError } from '../../errors/index.js';

const SAFE = /^[A-Za-z0-9_.-]{1,200}$/;

/**
 * Returns `name`.
 *
 * @throws DqliteError INVALID_DATABASE_NAME
 */
export function checkDatabaseName(name: string): string {
  if (!SAFE.test(name) || name.endsWith('-wal')) {
    throw new DqliteError('INVALID_DATABASE_NAME', { name });
  }
  return name;
}
