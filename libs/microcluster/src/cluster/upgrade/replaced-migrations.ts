/**
 * Detects a release whose list differs from the applied migrations, before the member announces it. A hotfix may have
 * taken the position of another migration, or a rollback may have left an `expand` applied that was replaced later.
 */
import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import type { DqliteDataSource } from '@microcluster/dqlite';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { findTemporarySpace, NODE_BYTES } from '../../database/engine/temporary-space.js';
import { withCopy } from '../../database/migrations/dry-run/database-copy.js';
import { migrationHistories } from '../../database/migrations/apply/migration-order.js';
import { ownerLabel, rejectMisplaced } from '../../database/migrations/apply/migrations.js';
import {
  hasOlder,
  schemaOf,
  type SchemaState,
} from '../../database/migrations/apply/schema-state.js';
import { SchemaUpdateError } from '../../database/migrations/apply/schema-update-error.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import type { Expansion } from '../../database/tables/compatibility-table.js';
import { errorMessage } from '../../errors/causes.js';
import { migrationName, timestampOf, withoutSuffixes } from '../../settings/migration-identity.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { withScratchDirectory } from '../../state/wipe.js';
import type { Migrator } from './migrator.js';

export interface ReplacedMigrationDeps {
  readonly args: Pick<
    ParsedDaemonArgs,
    'stateDir' | 'minimumFreeBytes' | 'updateTrialTimeout' | 'logger'
  >;
  readonly dataSource: DqliteDataSource;
  readonly migrator: Migrator;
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
  const histories = await dataSource.retrying(() => sessionsOf(dataSource)(migrationHistories), {
    signal,
    idempotent: true,
  });
  for (const [owner, migrations] of migrator.lists) {
    const applied = histories.get(owner)?.slice(0, schemaOf(state, owner).applied) ?? [];
    rejectMisplaced(owner, applied, migrations);
  }
  const checked: Expansion[] = [];
  for (const expansion of state.expansions) {
    const { owner, version, name } = expansion;
    const migration = migrator.lists.get(owner)?.[version - 1];
    if (migration === undefined || version > schemaOf(state, owner).applied) continue;
    if (!hasOlder(state.members, owner, new Map([[owner, version]]))) continue;
    const own = migrationName(migration);
    if (name !== '' && own !== '' && lastingPart(name) !== lastingPart(own)) {
      throw replaced(
        expansion,
        `the database has ${name} as migration ${version}, but this release has ${own}`,
      );
    }
    checked.push(expansion);
  }
  if (checked.length === 0 || deps.args.updateTrialTimeout === 0) return;
  const failure = await compareResults(deps, state, checked, signal).catch((error: unknown) => {
    // Skip the check, because a migration may depend on data that the empty database lacks.
    signal.throwIfAborted();
    deps.args.logger.warn({ event: 'schema-trial-skipped', reason: errorMessage(error) });
  });
  if (failure !== undefined) throw failure;
}

/** The part of a name that survives a build, and the renaming of a class. */
function lastingPart(name: string): string {
  const declared = withoutSuffixes(name);
  return timestampOf(declared) ?? declared;
}

/** Runs the migrations on an empty database, and looks for an object that they create and that the cluster lacks. */
async function compareResults(
  { args, dataSource, migrator }: ReplacedMigrationDeps,
  state: SchemaState,
  expansions: readonly Expansion[],
  stop: AbortSignal,
): Promise<SchemaUpdateError | undefined> {
  const signal = anySignal(stop, timeLimit(args.updateTrialTimeout));
  const actual = await dataSource.retrying(() => sessionsOf(dataSource)(objectNames), {
    signal,
    idempotent: true,
  });
  const versions = new Map(state.applied);
  for (const { owner, version } of expansions.toReversed()) versions.set(owner, version - 1);
  const root = await findTemporarySpace(args, NODE_BYTES, 'The check of the migrations');
  return withScratchDirectory(root, randomUUID(), (directory) =>
    withCopy(directory, dataSource.driver.engine.name, Readable.from([]), signal, (empty) =>
      migrator.withSession(empty, signal, async (session) => {
        await migrator.applyIn(session, { upTo: () => versions });
        const known = new Set([...actual, ...(await objectNames(session))]);
        for (const expansion of expansions) {
          const { owner, version } = expansion;
          await migrator.applyIn(session, { upTo: () => new Map([[owner, version]]) });
          const missing = (await objectNames(session)).find((name) => !known.has(name));
          if (missing === undefined) continue;
          return replaced(
            expansion,
            `the database has a different migration ${version} than this release, and lacks the ${missing}`,
          );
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
  return rows
    .filter((row) => TABLE_REGISTRY.isApplicationTable(String(row['tbl_name'])))
    .map((row) => String(row['name']));
}

function replaced({ owner, version }: Expansion, difference: string): SchemaUpdateError {
  const reason = `${difference}. A rollback does not revert a migration. Keep the applied one in the list, and append the new one`;
  return SchemaUpdateError.failed('external', version, ownerLabel(owner), new Error(reason));
}
