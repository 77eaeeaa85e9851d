/** The single definition of who owns each table, and of how backup and restore treat it. */
import { foldName } from '../sql/sql-literals.js';
import type { StoredFeature } from './features-table.js';

/** The owner of a table, and how it is backed up and restored. */
export interface TablePolicy {
  /** `application`, `sqlite`, `microcluster`, or `feature NAME`. */
  readonly owner: string;
  /** Whether a backup contains the table's rows, or only its definition. */
  readonly backup: 'rows' | 'definition';
  /** Whether a restore replaces the table with the one in the backup, or keeps the cluster's. */
  readonly restore: 'replace' | 'keep';
}

/** A table that does not belong to the application. */
export interface RegisteredTable extends TablePolicy {
  readonly name: string;
}

const APPLICATION: TablePolicy = { owner: 'application', backup: 'rows', restore: 'replace' };
const SQLITE: TablePolicy = { owner: 'sqlite', backup: 'definition', restore: 'keep' };
const FRAMEWORK = 'microcluster';

/** Looks tables up by name. A table that is not registered belongs to the application, whatever its prefix. */
export class TableRegistry {
  private readonly policies: ReadonlyMap<string, TablePolicy>;

  constructor(private readonly tables: readonly RegisteredTable[]) {
    this.policies = new Map(tables.map(({ name, ...policy }) => [foldName(name), policy]));
  }

  /** A registry that also knows the tables of `features`. */
  with(features: readonly StoredFeature[]): TableRegistry {
    return new TableRegistry([...features.flatMap(tablesOf), ...this.tables]);
  }

  /** @param table for an index or a trigger, the table that it is defined on; for a view, its own name */
  policyOf(table: string): TablePolicy {
    const name = foldName(table);
    return this.policies.get(name) ?? (name.startsWith('sqlite_') ? SQLITE : APPLICATION);
  }

  get names(): string[] {
    return this.tables.map(({ name }) => name);
  }

  isApplicationTable(table: string): boolean {
    return this.policyOf(table).owner === APPLICATION.owner;
  }

  isFrameworkTable(table: string): boolean {
    return this.policyOf(table).owner === FRAMEWORK;
  }
}

function tablesOf({ name, tables, restore, excludeFromBackup }: StoredFeature): RegisteredTable[] {
  const excluded = excludeFromBackup.map(foldName);
  return tables.map((table) => ({
    name: table,
    owner: `feature ${name}`,
    backup: excluded.includes(foldName(table)) ? 'definition' : 'rows',
    restore,
  }));
}

function frameworkTable(name: string, backup: TablePolicy['backup']): RegisteredTable {
  return { name, owner: FRAMEWORK, backup, restore: 'keep' };
}

/**
 * Every table that the framework creates, under every name that it has had. Backups contain only the rows that a
 * restore or a migration dry run needs, because the other tables can hold secrets.
 */
export const TABLE_REGISTRY = new TableRegistry([
  frameworkTable('schemas', 'rows'),
  frameworkTable('core_cluster_members', 'rows'),
  frameworkTable('core_token_records', 'definition'),
  frameworkTable('core_token_reservations', 'definition'),
  frameworkTable('core_any_name_tokens', 'definition'),
  frameworkTable('core_token_owners', 'definition'),
  frameworkTable('core_member_removals', 'definition'),
  frameworkTable('core_exposed_keys', 'definition'),
  frameworkTable('core_api_tokens', 'definition'),
  frameworkTable('core_revoked_sessions', 'definition'),
  frameworkTable('core_management_users', 'definition'),
  frameworkTable('core_formation', 'definition'),
  frameworkTable('core_formation_members', 'definition'),
  frameworkTable('core_audit_log', 'definition'),
  frameworkTable('core_backup_id', 'definition'),
  frameworkTable('core_compaction', 'definition'),
  frameworkTable('core_verification', 'definition'),
  frameworkTable('core_layout', 'definition'),
  frameworkTable('core_virtual_address', 'definition'),
  frameworkTable('core_rebuild', 'definition'),
  frameworkTable('core_commits', 'definition'),
  frameworkTable('core_update', 'definition'),
  frameworkTable('core_update_turn', 'definition'),
  frameworkTable('core_pending_restores', 'definition'),
  frameworkTable('core_patches', 'definition'),
  frameworkTable('core_schema_updates', 'rows'),
  frameworkTable('core_feature_schemas', 'rows'),
  frameworkTable('core_feature_releases', 'rows'),
  frameworkTable('core_schema_compatibility', 'rows'),
  frameworkTable('core_database_epoch', 'rows'),
  frameworkTable('internal_cluster_members', 'rows'),
  frameworkTable('internal_token_records', 'definition'),
]);
