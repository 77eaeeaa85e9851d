/** The framework's tables in a separate test database. */
import { applyMigrations } from '../../database/migrations/apply/migrations.js';
import { readSchemaState } from '../../database/migrations/apply/schema-state.js';
import {
  openFixtureSession,
  type FixtureSession,
} from '../../database/sql/sqlite-session.fixture.js';
import { AuditTable } from '../../database/tables/audit-table.js';
import { BackupIdTable } from '../../database/tables/backup-id-table.js';
import { BackupSettingsTable } from '../../database/tables/backup-settings-table.js';
import { CredentialsTables } from '../../database/tables/credentials-tables.js';
import { ExposedKeysTable } from '../../database/tables/exposed-keys-table.js';
import { FormationTables } from '../../database/tables/formation-tables.js';
import { MembersTable } from '../../database/tables/members-table.js';
import { PendingRestoresTable } from '../../database/tables/pending-restores-table.js';
import { RebuildTable } from '../../database/tables/rebuild-table.js';
import { RemovalsTable } from '../../database/tables/removals-table.js';
import { TokensTable } from '../../database/tables/tokens-table.js';
import { UpdateLockTable } from '../../database/tables/update-lock-table.js';
import { UpdateTable } from '../../database/tables/update-table.js';
import { UsersTable } from '../../database/tables/users-table.js';
import { VirtualAddressTable } from '../../database/tables/virtual-address-table.js';
import type { CoreTables, Tables } from './core-tables.js';

/** The address of the member `c<host>`. */
export const at = (host: number): string => `10.0.0.${host}:8443`;

/** The framework's tables, and transactions on them as `CoreTables` runs them. */
export interface FixtureTables {
  readonly tables: Tables;
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly close: FixtureSession['close'];
}

export function tablesOf(session: FixtureSession): Tables {
  return {
    audit: new AuditTable(session),
    members: new MembersTable(session),
    tokens: new TokensTable(session),
    removals: new RemovalsTable(session),
    exposedKeys: new ExposedKeysTable(session),
    formation: new FormationTables(session),
    backupId: new BackupIdTable(session),
    backupSettings: new BackupSettingsTable(session),
    credentials: new CredentialsTables(session),
    users: new UsersTable(session),
    virtualAddress: new VirtualAddressTable(session),
    rebuild: new RebuildTable(session),
    update: new UpdateTable(session),
    updateLock: new UpdateLockTable(session),
    restores: new PendingRestoresTable(session),
    schemaState: () => readSchemaState(session),
  };
}

/** Creates empty tables. */
export async function openTables(): Promise<FixtureTables> {
  const session = await openFixtureSession();
  await applyMigrations(session, { external: [] });
  const tables = tablesOf(session);
  // Like the write lock, because the session has one connection.
  let previous: Promise<unknown> = Promise.resolve();
  const coreTables: FixtureTables['coreTables'] = {
    read: (work) => work(tables),
    write(work) {
      const result = previous.then(() => session.transaction(() => work(tables)));
      previous = result.catch(() => undefined);
      return result;
    },
  };
  return { tables, coreTables, close: () => session.close() };
}

/** Adds the member `c<host>`, which has not finished its join. */
export async function addPending(
  { members }: Pick<Tables, 'members'>,
  host: number,
  certificate = `cert-${host}`,
): Promise<void> {
  await members.insertPending({
    name: `c${host}`,
    address: at(host),
    certificate,
    schemaInternal: 6,
    schemaExternal: 0,
    extensions: [],
  });
}
