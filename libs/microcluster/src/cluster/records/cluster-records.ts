/** Transactions on the framework's own tables: the members of the cluster and the join tokens. */
import type { DqliteDataSource, RetryCallOptions, SqlCallOptions } from '@microcluster/dqlite';
import { executorOf, sessionsOf } from '../../database/sql/typeorm-session.js';
import { ExposedKeysTable } from '../../database/tables/exposed-keys-table.js';
import { MembersTable } from '../../database/tables/members-table.js';
import { RemovalsTable } from '../../database/tables/removals-table.js';
import { TokensTable } from '../../database/tables/tokens-table.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import type { DatabaseStatus } from '../member/life-cycle.js';
import { LastSeenMembers, type SeenMembers } from './last-seen-members.js';

/** The tables, bound to one transaction or connection. */
export interface Tables {
  readonly members: MembersTable;
  readonly tokens: TokensTable;
  readonly removals: RemovalsTable;
  readonly exposedKeys: ExposedKeysTable;
}

/** Whether a transaction may run a second time where the first may have taken effect. */
type Repetition = Pick<RetryCallOptions, 'idempotent'>;

/** Access to the framework's tables while the database is open or waits for an upgrade (protocol.md, "Database states"). */
export class ClusterRecords {
  private readonly lastSeen = new LastSeenMembers();

  constructor(
    private readonly dataSource: DqliteDataSource,
    private readonly status: () => DatabaseStatus,
    /** How long the first write of a member may take, milliseconds: as long as its database may take to be ready. */
    private readonly readyMs: number,
  ) {}

  /**
   * Runs `work` in one immediate transaction; again, when it had no effect.
   *
   * @param options `idempotent` also when its effect is unknown, since the leader was lost at the commit
   * @throws MicroclusterError 503 while there is no database
   */
  async write<T>(work: (tables: Tables) => Promise<T>, options: Repetition = {}): Promise<T> {
    this.requireDatabase();
    return this.transact(work, options);
  }

  /** As {@link write}, while a member is made or starts: the daemon has not declared its database open yet. */
  writeEarly<T>(work: (tables: Tables) => Promise<T>, options: Repetition = {}): Promise<T> {
    const limits = { deadlineMs: this.readyMs };
    return this.dataSource.withOptions(limits, () => this.transact(work, options));
  }

  /** Runs `work` on one connection, without a transaction: for a single read. @throws as {@link write} */
  async read<T>(work: (tables: Tables) => Promise<T>, limits: SqlCallOptions = {}): Promise<T> {
    this.requireDatabase();
    const database = this.dataSource.driver.engine;
    return this.dataSource.withOptions({ ...limits, internal: true }, () =>
      sessionsOf(this.dataSource)((session) =>
        work(tablesOf(session, this.lastSeen.watch(session, database))),
      ),
    );
  }

  /** The members as {@link read} found them last in the database that is open now. @throws as {@link write} */
  lastSeenMembers(): SeenMembers | undefined {
    this.requireDatabase();
    return this.lastSeen.of(this.dataSource.driver.engine);
  }

  private transact<T>(work: (tables: Tables) => Promise<T>, options: Repetition = {}): Promise<T> {
    return this.dataSource.withOptions({ internal: true }, () =>
      this.dataSource.retryableTransaction(
        (manager) => work(tablesOf(executorOf(manager))),
        options,
      ),
    );
  }

  private requireDatabase(): void {
    const status = this.status();
    if (!status.transactions) {
      throw new MicroclusterError('UNAVAILABLE', {
        reason: `Database is not ready yet: ${status.text}`,
      });
    }
  }
}

function tablesOf(executor: SqlExecutor, members = new MembersTable(executor)): Tables {
  return {
    members,
    tokens: new TokensTable(executor),
    removals: new RemovalsTable(executor),
    exposedKeys: new ExposedKeysTable(executor),
  };
}
