/**
 * Identifies a migration function by the SQL that it runs, which no compiler or bundler changes. Only its opening
 * statements count, up to its first `query()`, because the later ones may depend on the data.
 */
import { addAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { checksumOf } from '../../../settings/migration-identity.js';
import type { SchemaUpdate, SqlExecutor, SqlInput } from '../../../settings/schema-update.js';

const MAX_STATEMENTS = 100;
/** For a migration that waits for something else than the database. */
const PROBE_TIMEOUT_MS = 5_000;

export class OpeningStatements {
  /** A set, because a loop may repeat a statement until it affects no row. */
  private readonly statements = new Set<string>();
  private remaining = MAX_STATEMENTS;

  /** Undefined if the migration has run no statement. */
  get checksum(): string | undefined {
    return checksumOf([...this.statements].join());
  }

  get isComplete(): boolean {
    return this.remaining === 0;
  }

  /** Returns an executor that records the statements, and passes them on. */
  observe<T extends SqlExecutor>(executor: T): T {
    return {
      ...executor,
      execute: (sql: string, params?: readonly SqlInput[]) => {
        this.add(sql, params);
        return executor.execute(sql, params);
      },
      query: (sql: string, params?: readonly SqlInput[]) => {
        this.add(sql, params);
        this.remaining = 0;
        return executor.query(sql, params);
      },
    };
  }

  private add(sql: string, params: readonly SqlInput[] = []): void {
    if (this.isComplete) return;
    this.remaining -= 1;
    // Use the length of a blob, because it may be large.
    const values = params.map((it) => String(it instanceof Uint8Array ? it.length : it));
    this.statements.add(`${sql} ${values.join()}`);
  }
}

const probes = new WeakMap<SchemaUpdate, Promise<string | undefined>>();

/** The checksum of a migration's opening statements. It calls the migration once per process, without a database. */
export function probeStatements(migration: SchemaUpdate): Promise<string | undefined> {
  const result = probes.get(migration) ?? probe(migration);
  probes.set(migration, result);
  return result;
}

async function probe(migration: SchemaUpdate): Promise<string | undefined> {
  const opening = new OpeningStatements();
  const { promise: stopped, resolve: stop } = Promise.withResolvers<unknown>();
  // Suspend the migration forever, because its error handlers and its later steps may have side effects.
  const suspend = (): Promise<never> => new Promise(() => stop(undefined));
  const executor = opening.observe<SqlExecutor>({
    execute: async () => (opening.isComplete ? suspend() : { affected: 0 }),
    query: suspend,
  });
  addAbortHandler(timeLimit(PROBE_TIMEOUT_MS), stop);
  void Promise.try(migration, executor).then(stop, stop);
  await stopped;
  return opening.checksum;
}
