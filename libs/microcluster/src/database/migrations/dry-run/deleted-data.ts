/** Applies migrations to a copy, and counts the rows and values that they delete. */
import { isDqliteError } from '@microcluster/dqlite';
import { performance } from '@microcluster/dqlite/internal/timers';
import { QueryFailedError } from 'typeorm';
import {
  describeItem,
  itemKey,
  tableOf,
  type MigrationEffect,
  type SchemaItem,
} from '../data-checks/schema-item.js';
import { trackMigration } from '../data-checks/track-migration.js';
import type { AppliedMigrations, MigrationOptions } from '../apply/migrations.js';
import { TABLE_REGISTRY } from '../../tables/table-registry.js';
import { quoteAlways } from '../../sql/sql-literals.js';
import type { SqlSession } from '../../sql/sql-session.js';
import { APPLICATION } from '../../tables/compatibility-table.js';
import type { DryRunProgress } from './dry-run-progress.js';

/** SQLite limits the columns of a result as it limits those of a table. */
const COUNTS_PER_QUERY = 500;

export interface DryRunResult {
  readonly applied: AppliedMigrations;
  /** How long the migrations took, without the counting. */
  readonly ms: number;
  /** Such as `20051 values of the column "customer"."memo"`. */
  readonly deleted: readonly string[];
}

/** The number of rows of each table, and of values other than NULL of each column, by `itemKey()`. */
type Counts = ReadonlyMap<string, number>;

/** @param apply runs the migrations in `session` with these options */
export async function measureDeletions(
  session: SqlSession,
  progress: DryRunProgress,
  apply: (options: Pick<MigrationOptions, 'observe'>) => Promise<AppliedMigrations>,
): Promise<DryRunResult> {
  const { queryRunner: runner } = session;
  if (runner === undefined) throw new TypeError('The session has no query runner');
  progress.begin('Counting the values');
  const items = (await trackMigration(runner, async () => undefined)).before.filter(
    ({ type, table }) =>
      (type === 'table' || type === 'column') &&
      TABLE_REGISTRY.isApplicationTable(table) &&
      table !== runner.dataSource.metadataTableName,
  );
  const before = await count(session, items);
  const effects = new Map<string, MigrationEffect>();
  const began = performance.now();
  const applied = await apply({
    async observe({ owner, version }, run) {
      const step = `Applying migration ${version}${owner === APPLICATION ? '' : ` of the feature ${owner}`}`;
      progress.begin(step);
      effects.set(step, await trackMigration(runner, run));
    },
  });
  const ms = performance.now() - began;
  if (effects.size === 0) return { applied, ms, deleted: [] };

  progress.begin('Counting the remaining values');
  const last = (item: SchemaItem): SchemaItem | undefined =>
    [...effects.values()].reduce<SchemaItem | undefined>(
      (current, { successors }) => current && successors.get(itemKey(current)),
      item,
    );
  const after = await count(
    session,
    items.flatMap((item) => last(item) ?? []),
  );
  const lost = (item: SchemaItem): number => {
    const successor = last(item);
    const remaining = successor && after.get(itemKey(successor));
    return Math.max(0, (before.get(itemKey(item)) ?? 0) - (remaining ?? 0));
  };
  // Omit the columns whose values the report of deleted rows covers.
  const isCovered = (item: SchemaItem): boolean =>
    item.type === 'column' &&
    (last(item) ? lost(item) <= lost(tableOf(item)) : !last(tableOf(item)));
  const deleted = items
    .filter((item) => lost(item) > 0 && !isCovered(item))
    .map((item) => {
      const unit = `${item.type === 'table' ? 'row' : 'value'}${lost(item) === 1 ? '' : 's'}`;
      return `${lost(item)} ${unit} of ${describeItem(item)}`;
    });
  return { applied, ms, deleted };
}

function isSqlError(error: unknown): boolean {
  return error instanceof QueryFailedError && isDqliteError(error.driverError, 'SQL');
}

async function count(session: SqlSession, items: readonly SchemaItem[]): Promise<Counts> {
  const counts = new Map<string, number>();
  for (const table of new Set(items.map((item) => item.table))) {
    const remaining = items.filter((item) => item.table === table);
    const isVirtual = remaining.length === 1;
    while (remaining.length > 0) {
      const chunk = remaining.splice(0, COUNTS_PER_QUERY);
      const list = chunk.map(
        ({ type, name }, at) => `count(${type === 'table' ? '*' : quoteAlways(name)}) AS c${at}`,
      );
      const [row] = await session
        .query(`SELECT ${list.join(', ')} FROM ${quoteAlways(table)}`)
        // Only a virtual table has no columns here, and some cannot be scanned.
        .catch((error: unknown) => (isVirtual && isSqlError(error) ? [] : Promise.reject(error)));
      for (const [at, item] of chunk.entries())
        counts.set(itemKey(item), Number(row?.[`c${at}`] ?? 0));
    }
  }
  return counts;
}
