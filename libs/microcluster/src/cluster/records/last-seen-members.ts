/** Caches the member list, so that it can be served while the database has no leader. */
import { performance } from '@microcluster/dqlite/internal/timers';
import { MembersTable, type MemberRow } from '../../database/tables/members-table.js';
import type { SqlExecutor } from '../../settings/schema-update.js';

/** The rows of the table, and when they were read. */
export interface SeenMembers {
  readonly rows: readonly MemberRow[];
  /** From the monotonic clock, in milliseconds. */
  readonly at: number;
}

/** The cache is tied to one database, so that a reset and a new join do not expose the previous cluster's members. */
export class LastSeenMembers {
  private seen: (SeenMembers & { readonly database: object }) | undefined;

  /** @param database any object whose identity changes when a different database is opened */
  of(database: object): SeenMembers | undefined {
    return this.seen?.database === database ? this.seen : undefined;
  }

  /** Returns a table whose `list()` results are cached. Do not use it in a transaction, which could be rolled back. */
  watch(executor: SqlExecutor, database: object): MembersTable {
    return new WatchedTable(executor, (rows) => {
      this.seen = { rows, at: performance.now(), database };
    });
  }
}

class WatchedTable extends MembersTable {
  constructor(
    executor: SqlExecutor,
    private readonly onList: (rows: readonly MemberRow[]) => void,
  ) {
    super(executor);
  }

  override async list(): Promise<MemberRow[]> {
    const rows = await super.list();
    this.onList(rows);
    return rows;
  }
}
