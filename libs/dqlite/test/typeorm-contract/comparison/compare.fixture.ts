/** Runs a scenario on TypeORM's better-sqlite3 driver and on our data source, and fails at the first difference. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { inspect } from 'node:util';
import { DataSource, type EntitySchema } from 'typeorm';
import { expect } from 'vitest';
import type { QueryMessage } from '../../../src/index.js';
import { DIFFERENCES } from './differences.fixture.js';
import { Application } from './extensions.fixture.js';
import { entitiesOf } from './models.fixture.js';
import type { Operation } from './operations.fixture.js';
import { isAboutAsCheap, LargeCopy, type Statement, type Work } from './plans.fixture.js';
import { type Observation, observe, type Scenario } from './scenarios.fixture.js';

export type Open = (entities: EntitySchema[]) => Promise<DataSource>;

/** What the scenarios have covered, so that a test can reject generators that compare little. */
export class Coverage {
  calls = 0;
  errors = 0;
  searches = 0;
}

export async function compare(
  generated: Scenario,
  engines: Readonly<Record<string, Open>>,
  coverage: Coverage,
): Promise<void> {
  const scenario = withOperations(generated, (all) =>
    all.filter((operation) => !DIFFERENCES.some((it) => it.omits?.(operation, generated))),
  );
  using resources = new DisposableStack();
  resources.adopt(process.env.TZ, setZone);
  setZone(scenario.model.zone);
  const forOracle = withOperations(scenario, (all) => all.map(translated));
  const { expected, copy } = await observeOracle(forOracle);
  resources.use(copy);
  const measure = (it: Observation): Work => copy.measure(it.statements);
  const expectedWork = new Map<Observation, Work>();

  for (const [engine, open] of Object.entries(engines)) {
    const actual = await observeOurs(scenario, open);
    for (const [at, theirs] of expected.entries()) {
      const ours = actual[at];
      const { error, operation } = ours;
      try {
        expect(visible(ours, scenario)).toEqual(visible(theirs, scenario));
        if (!operation) continue;
        coverage.calls += 1;
        if (error) coverage.errors += 1;
        if (error || DIFFERENCES.some((it) => it.visitsMoreRows?.(operation, scenario))) continue;
        const work = {
          ours: measure(ours),
          theirs: expectedWork.getOrInsertComputed(theirs, measure),
        };
        if (!work.theirs.scans) coverage.searches += 1;
        if (!isAboutAsCheap(work.ours, work.theirs)) {
          expect.fail(`Too many rows are visited: ${show(work)}`);
        }
      } catch (failure) {
        const details = show({ error, ours: ours.statements, theirs: theirs.statements });
        (failure as Error).message =
          `${theirs.title} on ${engine}: ${(failure as Error).message}\n${details}`;
        throw failure;
      }
    }
  }
}

function withOperations(scenario: Scenario, change: (all: Operation[]) => Operation[]): Scenario {
  const steps = scenario.steps.map((step) => ({ ...step, operations: change(step.operations) }));
  return { ...scenario, steps };
}

const translated = (operation: Operation): Operation =>
  DIFFERENCES.reduce((it, difference) => difference.translate?.(it) ?? it, operation);

function setZone(zone: string | undefined): void {
  if (zone === undefined) delete process.env.TZ;
  else process.env.TZ = zone;
}

async function observeOracle(scenario: Scenario) {
  const application = new Application();
  const entities = entitiesOf(scenario.model, application);
  const db = new DataSource({ type: 'better-sqlite3', database: ':memory:', entities });
  using adjustments = new DisposableStack();
  for (const it of DIFFERENCES) adjustments.use(it.adjustOracle?.(application));
  await db.initialize();
  try {
    await db.synchronize();
    const statements: Statement[] = [];
    db.logger.logQuery = (sql, parameters = []) =>
      statements.push({ sql, parameters: parameters as unknown[] });
    const expected = await observe({ db, application, statements }, scenario);
    return { expected, copy: new LargeCopy(db, scenario.model) };
  } finally {
    await db.destroy();
  }
}

async function observeOurs(scenario: Scenario, open: Open) {
  const application = new Application();
  const db = await open(entitiesOf(scenario.model, application));
  const statements: Statement[] = [];
  const listener = (message: unknown) => {
    const { sentSql, parameters } = message as QueryMessage;
    statements.push({ sql: sentSql, parameters });
  };
  subscribe('microcluster:query', listener);
  try {
    return await observe({ db, application, statements }, scenario);
  } finally {
    unsubscribe('microcluster:query', listener);
    await db.destroy();
  }
}

function visible(observation: Observation, scenario: Scenario) {
  const { title, result, error, calls } = DIFFERENCES.reduce(
    (it, difference) => difference.normalize?.(it, scenario) ?? it,
    observation,
  );
  return { title, result, error: error && `${error.name}: ${error.message}`, calls };
}

const show = (value: unknown): string => inspect(value, { depth: 5, breakLength: 160 });
