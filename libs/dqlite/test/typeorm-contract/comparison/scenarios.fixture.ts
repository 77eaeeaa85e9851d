/** Runs a generated scenario on a data source, and records what the application observes. */
import * as fc from 'fast-check';
import type { DataSource, EntityManager } from 'typeorm';
import { DqliteDataSource } from '../../../src/typeorm/data-source.js';
import { rarely } from '../find-one.fixture.js';
import { type Application, FILTERS, installFilter, SUBSCRIBERS } from './extensions.fixture.js';
import { fill, type Generated, keyOf, MODELS, quote, TENANTS } from './models.fixture.js';
import { ACTIONS, Call, type Operation, OPERATIONS } from './operations.fixture.js';
import type { Statement } from './plans.fixture.js';

type Work = (manager: EntityManager) => Promise<unknown>;

const failing = (work: Work) => async (manager: EntityManager) => {
  await work(manager);
  throw new RangeError('The application gives up');
};

/** Where the operations of a step run. In a transaction, the first error ends the callback. */
const CONTEXTS = {
  none: (db: DataSource, work: Work) => work(db.manager),
  transaction: (db: DataSource, work: Work) => db.transaction(work),
  rollback: (db: DataSource, work: Work) => db.transaction(failing(work)),
  nested: (db: DataSource, work: Work) => db.transaction((outer) => outer.transaction(work)),
  nestedRollback: (db: DataSource, work: Work) =>
    db.transaction((outer) => outer.transaction(failing(work)).catch(() => undefined)),
  async readTransaction(db: DataSource, work: Work) {
    if (db instanceof DqliteDataSource) return db.readTransaction(work);
    const connection = db.driver['databaseConnection'];
    connection.pragma('query_only = ON');
    return db.transaction(work).finally(() => connection.pragma('query_only = OFF'));
  },
};

const STEPS = fc.record({
  context: fc.oneof(fc.constant('none' as const), keyOf(CONTEXTS)),
  /** Whether the repositories are those of the data source, as Nest injects them, or those of the callback's manager. */
  isInjected: fc.boolean(),
  operations: fc.array(OPERATIONS, { minLength: 1, maxLength: 3 }),
});
export type Step = Generated<typeof STEPS>;

export const SCENARIOS = fc.record({
  model: MODELS,
  filter: rarely(FILTERS, 2),
  subscribers: fc.oneof(fc.constant([]), fc.uniqueArray(keyOf(SUBSCRIBERS), { maxLength: 3 })),
  steps: fc.array(STEPS, { minLength: 1, maxLength: 8, size: 'max' }),
});
export type Scenario = Generated<typeof SCENARIOS>;

/** What the application has seen of one call, or of the start or the end of a step. */
export interface Observation {
  readonly title: string;
  readonly step?: Step;
  readonly operation?: Operation;
  readonly result?: unknown;
  readonly error?: Error;
  /** The calls that the extensions have received. */
  readonly calls: readonly unknown[][];
  readonly statements: readonly Statement[];
}

export interface Subject {
  readonly db: DataSource;
  readonly application: Application;
  /** Receives the statements that the database gets. */
  readonly statements: Statement[];
}

export async function observe(
  { db, application, statements }: Subject,
  { model, filter, subscribers, steps }: Scenario,
): Promise<Observation[]> {
  const observations: Observation[] = [];
  const record = async (
    about: Pick<Observation, 'title' | 'step' | 'operation'>,
    work: () => Promise<unknown>,
  ): Promise<Error | undefined> => {
    statements.length = 0;
    const outcome: Pick<Observation, 'result' | 'error'> = await Promise.try(work).then(
      (result) => ({ result }),
      (error) => ({ error }),
    );
    const calls = application.calls.splice(0);
    observations.push({ ...about, ...outcome, calls, statements: statements.splice(0) });
    return outcome.error;
  };

  await fill(db, model);
  using installed = new DisposableStack();
  db.subscribers.push(...[...subscribers].map((name) => SUBSCRIBERS[name](application)));
  for (const [at, step] of steps.entries()) {
    if (filter?.firstStep === at) installed.use(installFilter(db, filter, application));
    const work: Work = async (manager) => {
      const source = step.isInjected ? db : manager;
      const [samples, owners] = [source.getRepository('Sample'), source.getRepository('Owner')];
      for (const operation of step.operations) {
        for (const numbers of operation.calls) {
          application.tenant = TENANTS[observations.length % 2];
          const call = new Call(model, operation.shape, numbers, samples, owners);
          const title = `step ${at}: ${operation.action}(${numbers.join(', ')})`;
          const error = await record({ title, step, operation }, () =>
            ACTIONS[operation.action](call),
          );
          if (error && step.context !== 'none') throw error;
        }
      }
    };
    await record({ title: `the end of step ${at}`, step }, () => CONTEXTS[step.context](db, work));
    await record({ title: `the rows after step ${at}`, step }, () => storedRows(db));
  }
  return observations;
}

/** The rows of all tables as SQL literals, which show the type of each stored value. */
async function storedRows(db: DataSource): Promise<string[][]> {
  const tables: string[][] = [];
  for (const { tableName, columns } of db.entityMetadatas) {
    const stored = columns.filter((it) => !it.isVirtualProperty);
    const row = stored.map((it) => `quote(${quote(it.databaseName)})`).join(" || ', ' || ");
    const rows = await db.query(`SELECT ${row} AS text FROM ${quote(tableName)} ORDER BY 1`);
    tables.push(rows.map(({ text }) => text));
  }
  return tables;
}
