/**
 * Contract: a batch has the results and effects of the same statements in `transaction()`, or is rejected before it
 * writes anything.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { casesOf } from '../fuzz/cases.fixture.js';
import {
  comparable,
  createEntities,
  ENTITIES,
  isWrite,
  KINDS,
  RAW_READS,
  RESET,
  statementOf,
  type Step,
  stepsOf,
  SUBSCRIBERS,
} from './batch-builders.fixture.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

type Run = (db: DqliteDataSource, steps: Step[], statements) => Promise<unknown>;

const expectationOf = (step: Step) => (isWrite(step) ? step.expectAffected : undefined);

const asBatch: Run = (db, steps, statements) =>
  db.batch(
    statements.map((it, at) => ({
      ...('sql' in it ? it : { query: it }),
      expectAffected: expectationOf(steps[at]),
    })),
  );

const asTransaction: Run = (db, steps, statements) =>
  db.transaction(async ({ queryRunner }) => {
    const results = [];
    for (const [at, statement] of statements.entries()) {
      const changes = countChanges(queryRunner, statement);
      if ('sql' in statement)
        results.push(await changes.runner.query(statement.sql, statement.parameters, true));
      else if (isWrite(steps[at]))
        results.push(await statement.setQueryRunner(changes.runner).execute());
      else
        results.push(
          await (steps[at].kind in RAW_READS ? statement.getRawMany() : statement.getMany()),
        );
      if ((expectationOf(steps[at]) ?? changes.count) !== changes.count)
        throw Object.assign(new Error('missed'), { code: 'UNEXPECTED_ROW_COUNT' });
    }
    return results;
  });

/** `InsertResult` has no row count, so this takes it from the results that the builder receives. */
function countChanges(queryRunner) {
  const query = async (...call) => {
    const result = await queryRunner.query(...call);
    for (const { affected = 0 } of [result, ...(result.following ?? [])]) changes.count += affected;
    return result;
  };
  const changes = {
    count: 0,
    runner: new Proxy(queryRunner, {
      get: (target, name) => (name === 'query' ? query : target[name]),
    }),
  };
  return changes;
}

const rowsOf = (db: DqliteDataSource) =>
  Promise.all(
    ['shop', 'cart', 'line'].map((table) => db.query(`SELECT * FROM ${table} ORDER BY rowid`)),
  );

async function outcomeOf(db: DqliteDataSource, run: Run, steps: Step[], isNested: boolean) {
  await db.batch(RESET.map((sql) => ({ sql })));
  const entities = createEntities();
  const statements = steps.map((step) => statementOf(db, entities, step));
  const attempt = () =>
    run(db, steps, statements).then(
      (results) => ({ results, entities }),
      (error) => ({ error: error.driverError?.dqliteCode ?? error.code ?? error.name }),
    );
  // The enclosing transaction commits even if the nested one fails.
  const outcome = await (isNested
    ? db.transaction(attempt).catch(({ code }) => ({ code }))
    : attempt());
  return comparable({ rows: await rowsOf(db), ...outcome });
}

describe.each(ENGINES)('generated batches on $name', (engine) => {
  const databases = databasesOn(engine);

  // Every kind of statement is accepted if the entities that it uses have their keys.
  const step = (kind: string): Step => ({ kind, pick: 2, n: 2, expectAffected: undefined });
  const examples = KINDS.map((kind) =>
    [...(/^(?:refer|move) to a/.test(kind) ? ['insert a shop', 'insert a cart'] : []), kind].map(
      step,
    ),
  );

  it.each([undefined, 'postgres', 'mysql'] as const)(
    'equal transactions, with portedFrom: %s',
    async (portedFrom) => {
      const db = await databases.open({ entities: ENTITIES, portedFrom });
      const { rows: unchanged } = await outcomeOf(db, asBatch, [], false);
      const neverCommitted = new Set(KINDS);
      const subscribers = fc.constantFrom('none', 'none', 'none', ...Object.keys(SUBSCRIBERS));
      const property = fc.property(
        stepsOf(KINDS),
        subscribers,
        fc.boolean(),
        async (steps, name, isNested) => {
          db.subscribers.splice(0, Infinity, ...SUBSCRIBERS[name]);
          const actual = await outcomeOf(db, asBatch, steps, isNested);
          if (actual.results) for (const { kind } of steps) neverCommitted.delete(kind);
          const expected =
            actual.error === 'STATEMENT_REFUSED'
              ? { error: actual.error, rows: unchanged }
              : await outcomeOf(db, asTransaction, steps, isNested);
          // A batch builds every statement first, so it reports an invalid builder before the error of an earlier statement.
          if (actual.error === 'EntityPropertyNotFoundError' && expected.error)
            expected.error = actual.error;
          expect(actual).toEqual(expected);
        },
      );

      await fc.assert(property, {
        ...casesOf(1.5),
        examples: examples.map((steps) => [steps, 'none', false]),
      });

      expect([...neverCommitted]).toEqual([]);
    },
  );
});
