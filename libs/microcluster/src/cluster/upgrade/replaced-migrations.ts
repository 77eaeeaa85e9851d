/**
 * Detects a release whose list differs from the applied migrations, before the member announces it. A hotfix may have
 * taken the position of another migration, or a rollback may have left an `expand` applied that was replaced later.
 */
import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import type { DqliteDataSource } from '@microcluster/dqlite';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { withCopy } from '../../database/migrations/dry-run/database-copy.js';
import { locate, migrationHistories } from '../../database/migrations/apply/migration-order.js';
import {
  ORDER_ADVICE,
  ownerLabel,
  rejectMisplaced,
} from '../../database/migrations/apply/migrations.js';
import {
  hasOlder,
  schemaOf,
  type SchemaState,
} from '../../database/migrations/apply/schema-state.js';
import { SchemaUpdateError } from '../../database/migrations/apply/schema-update-error.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import { errorMessage } from '../../errors/causes.js';
import { identityOf, migrationName, timestampOf } from '../../settings/migration-identity.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { withScratchDirectory } from '../../state/wipe.js';
import type { MigrationLists, Migrator } from './migrator.js';

export interface ReplacedMigrationDeps {
  readonly args: Pick<ParsedDaemonArgs, 'stateDir' | 'updateTrialTimeout' | 'logger'>;
  readonly dataSource: DqliteDataSource;
  readonly migrator: Migrator;
}

/** An applied migration whose result is compared with the cluster's schema. */
interface Suspect {
  readonly owner: string;
  readonly version: number;
  /** Whether it is suspect only because no record identifies it. */
  readonly isUnidentified?: boolean;
}

/**
 * Compares an `expand` by its name only while some member lacks it, so that it can be renamed after its rollout.
 *
 * @param state read before this member has stored its release
 * @throws SchemaUpdateError
 */
export async function rejectReplacedMigrations(
  deps: ReplacedMigrationDeps,
  state: SchemaState,
  signal: AbortSignal,
): Promise<void> {
  const { dataSource, migrator } = deps;
  const unidentified = await dataSource.retrying(
    () => sessionsOf(dataSource)((session) => checkRecords(session, migrator.lists, state)),
    { signal, idempotent: true },
  );
  const checked: Suspect[] = [];
  for (const expansion of state.expansions) {
    const { owner, version, name } = expansion;
    const migration = migrator.lists.get(owner)?.[version - 1];
    if (migration === undefined || version > schemaOf(state, owner).applied) continue;
    if (!hasOlder(state.members, owner, new Map([[owner, version]]))) continue;
    const own = migrationName(migration);
    if (name !== '' && own !== '' && (timestampOf(name) ?? name) !== (timestampOf(own) ?? own)) {
      throw replaced(
        expansion,
        `the database has ${name} as migration ${version}, but this release has ${own}`,
      );
    }
    checked.push(expansion);
  }
  checked.push(...unidentified.filter(({ owner }) => !checked.some((it) => it.owner === owner)));
  if (checked.length === 0 || deps.args.updateTrialTimeout === 0) return;
  const failure = await compareResults(deps, state, checked, signal).catch((error: unknown) => {
    // Skip the check, because a migration may depend on data that the empty database lacks.
    signal.throwIfAborted();
    deps.args.logger.warn({ event: 'schema-trial-skipped', reason: errorMessage(error) });
  });
  if (failure !== undefined) throw failure;
}

/**
 * @returns each owner's last applied migration, if no record identifies it, and the list has grown or changed there.
 * After a hotfix, the list has another migration in that position.
 */
async function checkRecords(
  executor: SqlExecutor,
  lists: MigrationLists,
  state: SchemaState,
): Promise<Suspect[]> {
  const histories = await migrationHistories(executor);
  return [...lists].flatMap(([owner, migrations]) => {
    const version = schemaOf(state, owner).applied;
    const history = histories.get(owner)?.slice(0, version) ?? [];
    rejectMisplaced(owner, history, migrations);
    const list = migrations.map(identityOf);
    const [record, own] = [history[version - 1], list[version - 1]];
    if (own === undefined || locate(history, version - 1, list) !== undefined) return [];
    const hasChanged = version < list.length || (record ?? own).checksum !== own.checksum;
    return hasChanged ? [{ owner, version, isUnidentified: true }] : [];
  });
}

/** Runs the migrations on an empty database, and looks for an object that they create and that the cluster lacks. */
async function compareResults(
  { args, dataSource, migrator }: ReplacedMigrationDeps,
  state: SchemaState,
  suspects: readonly Suspect[],
  stop: AbortSignal,
): Promise<SchemaUpdateError | undefined> {
  const signal = anySignal(stop, timeLimit(args.updateTrialTimeout));
  const actual = await dataSource.retrying(() => sessionsOf(dataSource)(objectNames), {
    signal,
    idempotent: true,
  });
  const versions = new Map(state.applied);
  for (const { owner, version } of suspects.toReversed()) versions.set(owner, version - 1);
  return withScratchDirectory(args.stateDir, randomUUID(), (directory) =>
    withCopy(directory, dataSource.driver.engine.name, Readable.from([]), signal, (empty) =>
      migrator.withSession(empty, signal, async (session) => {
        await migrator.applyIn(session, { upTo: () => versions });
        for (const suspect of suspects) {
          const { owner, version, isUnidentified } = suspect;
          const before = await objectNames(session);
          await migrator.applyIn(session, { upTo: () => new Map([[owner, version]]) });
          const created = (await objectNames(session)).filter((name) => !before.includes(name));
          const missing = created.filter((name) => !actual.includes(name));
          const difference = `the database has a different migration ${version} than this release, and lacks the`;
          if (!isUnidentified && missing[0])
            return replaced(suspect, `${difference} ${missing[0]}`);
          // An edited migration or a dropped index proves nothing, so require that the migration has left no trace.
          const lost = missing.find((name) => /^(?:table|column) /.test(name));
          if (lost === undefined || missing.length < created.length) continue;
          const advice = `${ORDER_ADVICE}. If you have dropped it by hand, create it again`;
          return replaced(suspect, `${difference} ${lost}`, advice);
        }
        return undefined;
      }),
    ),
  );
}

/** For example `column notes.due` and `index notes_by_due`. */
async function objectNames(executor: SqlExecutor): Promise<string[]> {
  const rows = await executor.query(
    `SELECT tbl_name, lower(type || ' ' || name) AS name FROM sqlite_master WHERE sql IS NOT NULL
       UNION ALL SELECT t.name, lower('column ' || t.name || '.' || c.name)
       FROM sqlite_master t, pragma_table_xinfo(t.name) c WHERE t.type = 'table'`,
  );
  // TypeORM's table is created before the first migration class runs.
  return rows
    .filter((row) => row['tbl_name'] !== 'typeorm_metadata')
    .filter((row) => TABLE_REGISTRY.isApplicationTable(String(row['tbl_name'])))
    .map((row) => String(row['name']));
}

function replaced(
  { owner, version }: Suspect,
  difference: string,
  advice: string = 'A rollback does not revert a migration. Keep the applied one in the list, and append the new one',
): SchemaUpdateError {
  const reason = `${difference}. ${advice}`;
  return SchemaUpdateError.failed('external', version, ownerLabel(owner), new Error(reason));
}
