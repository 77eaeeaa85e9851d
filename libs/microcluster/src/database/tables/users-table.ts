/** The table `core_management_users`. An application is more likely to have a table `core_users` of its own. */
import { z } from 'zod';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';
import { rowsById } from '../sql/rows-by-id.js';
import { parseRows, storedScopes, storedTime } from './credentials-tables.js';

/** What a member needs to verify a user's sessions. It has no hash, so it may be cached in a file. */
export const userRightsSchema = z.object({
  /** Random, so that a new user with an earlier name does not inherit its credentials. */
  id: z.string(),
  name: z.string(),
  scopes: z.array(z.string()),
  /** Random, and replaced with the password. */
  password_id: z.string(),
  /** The ID of the session in which the user has set this password. */
  changed_in_session: z.string().nullable(),
});
export type UserRights = z.output<typeof userRightsSchema>;

const userRowSchema = userRightsSchema.extend({
  scopes: storedScopes,
  password_hash: z.string(),
  /** In Unix milliseconds. */
  created_at: storedTime,
  created_by: z.string(),
});
export type UserRecord = z.output<typeof userRowSchema>;

/** The table is created with its first row, and is not part of any schema version. */
export class UsersTable {
  constructor(private readonly executor: SqlExecutor) {}

  /** Whether the cluster has ever had a user. */
  exists(): Promise<boolean> {
    return hasTable(this.executor, 'core_management_users');
  }

  /** Returns the users, ordered by name. */
  async all(): Promise<UserRecord[]> {
    if (!(await this.exists())) return [];
    const sql = 'SELECT * FROM core_management_users ORDER BY name COLLATE NOCASE';
    return parseRows(userRowSchema, await this.executor.query(sql));
  }

  async byId(ids: readonly string[]): Promise<UserRecord[]> {
    return parseRows(userRowSchema, await rowsById(this.executor, 'core_management_users', ids));
  }

  /** Adds the user, or replaces the one with this ID. */
  async put(user: UserRecord): Promise<void> {
    await this.executor.execute(
      `CREATE TABLE IF NOT EXISTS core_management_users (
  id                 TEXT    PRIMARY KEY NOT NULL,
  name               TEXT    NOT NULL,
  scopes             TEXT    NOT NULL,
  password_hash      TEXT    NOT NULL,
  password_id        TEXT    NOT NULL,
  changed_in_session TEXT,
  created_at         INTEGER NOT NULL,
  created_by         TEXT    NOT NULL,
  UNIQUE (name)
)`,
    );
    const { id, name, scopes, password_hash, password_id, changed_in_session } = user;
    await this.executor.execute(
      `INSERT OR REPLACE INTO core_management_users
         (id, name, scopes, password_hash, password_id, changed_in_session, created_at, created_by)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
      [
        id,
        name,
        scopes.join(' '),
        password_hash,
        password_id,
        changed_in_session,
        user.created_at,
        user.created_by,
      ],
    );
  }

  async remove(id: string): Promise<void> {
    await this.executor.execute('DELETE FROM core_management_users WHERE id = ?', [id]);
  }
}

/** Case is ignored, unless imported names differ only in case. */
export function userNamed<User extends UserRights>(
  users: Iterable<User>,
  name: string,
): User | undefined {
  const similar = [...users].filter((user) => user.name.toLowerCase() === name.toLowerCase());
  return similar.length === 1 ? similar[0] : similar.find((user) => user.name === name);
}
