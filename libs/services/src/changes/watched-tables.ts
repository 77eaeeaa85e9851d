/** Checks the cluster's tables against the code of this member that depends on their changes. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { Injectable } from '@nestjs/common';
import { ServiceDatabase } from '../common/service-database.js';
import { ServiceError } from '../common/service-error.js';
import { EntityKeys, foldName } from './row-keys.js';
import { readTables, type StoredTable } from './triggers.js';
import { describeProblem, findProblems, type Use, type WatchProblem } from './watch-problems.js';

/** The collations of a table's primary key. An `INTEGER PRIMARY KEY` has no index, and yields none. */
const COLLATIONS = `SELECT upper(coll) AS collation FROM pragma_index_list(?) AS list, pragma_index_xinfo(list.name) AS part
  WHERE origin = 'pk' AND part.key ORDER BY seqno`;

@Injectable()
export class WatchedTables {
  /** The doctor reports these tables even after they have lost all their triggers. */
  private readonly verified = new Map<string, Use>();

  constructor(
    private readonly database: ServiceDatabase,
    private readonly dataSource: DqliteDataSource,
  ) {}

  /** @throws ServiceError `MISUSE` if the entity's changes are not logged; the database's error */
  async require(use: Use, signal?: AbortSignal): Promise<EntityKeys> {
    const source = foldName(use.entity.tableName);
    const tables = await this.database.idempotent(() => this.read([source]), { signal });
    const problem = findProblems(tables, [use]).get(source);
    if (problem !== undefined) throw new ServiceError('MISUSE', describeProblem(problem));
    this.verified.set(source, use);
    const parts = await this.database.idempotent(
      () => this.database.query<{ collation: string }>(COLLATIONS, [source]),
      { signal },
    );
    const collations = parts.map(({ collation }) => collation);
    return new EntityKeys(this.dataSource, use.entity, tables.get(source)?.key ?? [], collations);
  }

  async problems(): Promise<WatchProblem[]> {
    const uses = [...this.verified.values()];
    return [...findProblems(await this.read([...this.verified.keys()]), uses).values()];
  }

  private read(names: readonly string[]): Promise<Map<string, StoredTable>> {
    return readTables((sql, parameters) => this.database.query(sql, parameters), names);
  }
}
