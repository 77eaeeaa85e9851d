/** Transactions on the framework's own tables: the members of the cluster and the join tokens. */
import type { DqliteDataSource, RetryCallOptions, SqlCallOptions } from '@microcluster/dqlite';
import { outsideReadTransaction } from '@microcluster/dqlite/internal';
import { readSchemaState } from '../../database/migrations/apply/schema-state.js';
import { executorOn } from '../../database/sql/any-connection.js';
import { executorOf } from '../../database/sql/typeorm-session.js';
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
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import type { DatabaseStatus } from '../member/lifecycle.js';
import { LastSeenMembers, type SeenMembers } from './last-seen-members.js';

/** The tables, bound to one transaction or connection. */
export type Tables = Readonly<ReturnType<typeof tablesOf>>;

/** Whether a transaction may be retried if its outcome is unknown, and when to give up. */
type RetryOptions = Pick<RetryCallOptions, 'idempotent' | 'signal'>;

/**
 * Access to the framework's tables while the database is open, is open to hooks, or waits for an upgrade (protocol.md,
 * "Database states").
 */
export class CoreTables {
  private readonly lastSeen = new LastSeenMembers();

  constructor(
    private readonly dataSource: DqliteDataSource,
    private readonly status: () => DatabaseStatus,
    /**
     * The timeout of a member's first write, in milliseconds. It equals the time that the database may take to be
     * ready.
     */
    private readonly readyMs: number,
  ) {}

  /**
   * Runs `work` in an immediate transaction, and retries it if it had no effect.
   *
   * @param options with `idempotent`, it is also retried if the leader failed during the commit and the outcome is
   * unknown
   * @throws MicroclusterError 503 while the database is closed
   */
  async write<T>(work: (tables: Tables) => Promise<T>, options: RetryOptions = {}): Promise<T> {
    this.requireDatabase();
    return this.transact(work, options);
  }

  /** Like {@link write}, but for a bootstrap, join or restart, before the daemon reports the database as open. */
  writeEarly<T>(work: (tables: Tables) => Promise<T>, options: RetryOptions = {}): Promise<T> {
    const callOptions = { deadlineMs: this.readyMs };
    return this.dataSource.withOptions(callOptions, () => this.transact(work, options));
  }

  /** Like {@link writeEarly}, for a transaction that only reads, and so does not wait for the write lock. */
  readEarly<T>(work: (tables: Tables) => Promise<T>): Promise<T> {
    const { dataSource } = this;
    return dataSource.withOptions({ deadlineMs: this.readyMs, internal: true }, () =>
      dataSource.retrying(
        () => dataSource.readTransaction((manager) => work(tablesOf(executorOf(manager)))),
        { idempotent: true },
      ),
    );
  }

  /**
   * Runs `work` without a transaction, for a single read. It is linearizable, whatever the
   * caller's scope says. Diagnostics and periodic checks pass `consistency: 'leader'`, which needs no quorum.
   *
   * @param options with `direct`, the queries skip TypeORM and the async context, which halves their CPU time
   * @throws the errors of {@link write}
   */
  async read<T>(
    work: (tables: Tables) => Promise<T>,
    { direct = false, ...options }: SqlCallOptions & { readonly direct?: boolean } = {},
  ): Promise<T> {
    this.requireDatabase();
    const database = this.dataSource.driver.engine;
    const callOptions: SqlCallOptions = { consistency: 'linearizable', ...options, internal: true };
    if (direct) return work(tablesOf(executorOn(database, callOptions)));
    const { dataSource } = this;
    // Hold no connection. The framework has only two, and a read that waits for a quorum would block diagnostics.
    // Join no read transaction, whose snapshot may still have a revoked token or a removed member.
    const runner = outsideReadTransaction(dataSource.driver, () => dataSource.createQueryRunner());
    const executor = executorOf(runner);
    const tables = tablesOf(executor, this.lastSeen.watch(executor, database));
    try {
      return await dataSource.withOptions(callOptions, () => work(tables));
    } finally {
      await runner.release();
    }
  }

  /** The member list that {@link read} last returned from the open database. @throws the errors of {@link write} */
  lastSeenMembers(): SeenMembers | undefined {
    this.requireDatabase();
    return this.lastSeen.of(this.dataSource.driver.engine);
  }

  private transact<T>(
    work: (tables: Tables) => Promise<T>,
    options: RetryOptions = {},
  ): Promise<T> {
    return this.dataSource.withOptions({ internal: true }, () =>
      this.dataSource.retryableTransaction(
        (manager) => work(tablesOf(executorOf(manager))),
        options,
      ),
    );
  }

  private requireDatabase(): void {
    const status = this.status();
    if (!status.transactions && !status.isOpenToHooks) {
      throw new MicroclusterError('UNAVAILABLE', {
        reason: `Database is not ready yet: ${status.text}`,
      });
    }
  }
}

function tablesOf(executor: SqlExecutor, members = new MembersTable(executor)) {
  return {
    audit: new AuditTable(executor),
    members,
    tokens: new TokensTable(executor),
    removals: new RemovalsTable(executor),
    exposedKeys: new ExposedKeysTable(executor),
    formation: new FormationTables(executor),
    backupId: new BackupIdTable(executor),
    backupSettings: new BackupSettingsTable(executor),
    credentials: new CredentialsTables(executor),
    users: new UsersTable(executor),
    virtualAddress: new VirtualAddressTable(executor),
    rebuild: new RebuildTable(executor),
    restores: new PendingRestoresTable(executor),
    update: new UpdateTable(executor),
    updateLock: new UpdateLockTable(executor),
    schemaState: () => readSchemaState(executor),
  };
}
