/** Every difference from TypeORM on better-sqlite3 that the comparison accepts. */
/* oxlint-disable microcluster/no-typeorm-internals -- The adjustments change only the oracle. */
import { inspect } from 'node:util';
import { type InsertResult, type ObjectLiteral, QueryFailedError } from 'typeorm';
import { AbstractSqliteDriver } from 'typeorm/driver/sqlite-abstract/AbstractSqliteDriver.js';
import { ReturningResultsEntityUpdator } from 'typeorm/query-builder/ReturningResultsEntityUpdator.js';
import { DateUtils } from 'typeorm/util/DateUtils.js';
import { type Application, USUAL_METHODS, wrap } from './extensions.fixture.js';
import { quote } from './models.fixture.js';
import type { Operation } from './operations.fixture.js';
import type { Observation, Scenario } from './scenarios.fixture.js';

interface Difference {
  /** Summarizes the statement in docs/reference/typeorm.md. */
  readonly reason: string;
  /** Whether to leave an operation out, because the two sides may write or find different rows. */
  omits?(operation: Operation, scenario: Scenario): boolean;
  /** Removes the difference from an observation of either side. */
  normalize?(observation: Observation, scenario: Scenario): Observation;
  /** Returns the operation that means the same to the oracle. */
  translate?(operation: Operation): Operation;
  /** Makes the oracle do what the manual says, until the result is disposed. */
  adjustOracle?(application: Application): Disposable;
  /** Whether to compare only the results of an operation, and not its plans. */
  visitsMoreRows?(operation: Operation, scenario: Scenario): boolean;
}

const driver = AbstractSqliteDriver.prototype;
const readBack = ReturningResultsEntityUpdator.prototype;

export const DIFFERENCES: readonly Difference[] = [
  {
    reason: "The data source calls a date column's transformer once with a sample.",
    normalize(it) {
      const isSample = ([name, value]: unknown[] = []) =>
        name === 'transformer.from' && value === '2026-01-31T12:00:00.000Z';
      // The call of `to()` follows that of `from()`.
      const calls = it.calls.filter((call, at) => !isSample(call) && !isSample(it.calls[at - 1]));
      return { ...it, calls };
    },
  },

  // Results and errors
  {
    reason: 'The raw result of a write has other values.',
    normalize: (it) =>
      Object.hasOwn(Object(it.result), 'raw')
        ? { ...it, result: { ...(it.result as object), raw: undefined } }
        : it,
  },
  {
    reason: 'The driverError of a QueryFailedError is a DqliteError, which has its own message.',
    normalize(it) {
      if (!(it.error instanceof QueryFailedError)) return it;
      // The order of several rows decides which constraint fails. The end of a step can repeat such an error.
      const hasSeveralRows = /^(?:save|insert)/.test(it.operation?.action ?? 'save');
      const kind = hasSeveralRows ? /constraint failed/ : /[A-Z][A-Z ]+ constraint failed/;
      const [cause = 'rejected'] = kind.exec(it.error.message) ?? [];
      return { ...it, error: new QueryFailedError('', [], new Error(cause)) };
    },
  },
  {
    reason:
      'save() inserts new entities with one statement. One can refer to a later one, and all are converted first.',
    omits: ({ action, shape }) => action === 'saveNew' && shape.newRows !== 'unrelated',
    normalize(it) {
      if (!it.operation?.action.startsWith('save')) return it;
      const [conversions, others] = callsOf('transformer', it);
      return { ...it, calls: it.error ? others : [...others, conversions.toSorted()] };
    },
  },
  {
    reason: 'save() applies a transformer once, and not again to a value that it has read back.',
    adjustOracle: () =>
      wrap(driver, 'prepareHydratedValue', (proceed, value, column) =>
        value instanceof Date ? value : proceed(value, column),
      ),
  },

  // Reading back
  ...['insert', 'update'].map((method) => ({
    reason: `The read after an ${method} causes no events, and uses no query builder.`,
    adjustOracle: ({ unobserved }: Application) =>
      wrap(readBack, method, (proceed, ...args) => unobserved.run(true, proceed, ...args)),
  })),
  {
    reason: 'An entity is not read back if a condition has excluded its row from the update.',
    adjustOracle: () =>
      wrap(readBack, 'update', (proceed, result, entities) =>
        proceed(result, result.affected === 0 ? [] : entities),
      ),
  },
  {
    reason:
      'Each inserted entity gets the values of its own row. TypeORM assigns rows by position, and replaces explicit ids.',
    adjustOracle: () => wrap(readBack, 'insert', readEachRow),
  },

  // Times
  {
    reason: 'A condition compares a string with a datetime column as a time, not as text.',
    translate: (it) => ({ ...it, shape: { ...it.shape, timeForm: 'date' } }),
    // The oracle cannot get another form from a transformer.
    omits: ({ shape }, { model }) =>
      model.transformer === 'iso' && model.timeType !== 'date' && /^(?:at|copy)$/.test(shape.field),
  },
  {
    reason: 'A list of parameters can have a Date, which better-sqlite3 cannot bind.',
    adjustOracle: () =>
      wrap(driver, 'escapeQueryWithParameters', (proceed, ...args) => {
        const [sql, values] = proceed(...args) as [string, unknown[]];
        const stored = (it: Date) => DateUtils.mixedDateToUtcDatetimeString(it);
        return [sql, values.map((it) => (it instanceof Date ? stored(it) : it))];
      }),
  },
  {
    reason: "The data source can call a builder's helper methods more often than TypeORM does.",
    normalize(it, { filter }) {
      if (filter === undefined || USUAL_METHODS.includes(filter.place.method)) return it;
      const [filters, others] = callsOf('filter', it);
      return { ...it, calls: [...others, [...new Set(filters)]] };
    },
  },

  // The cost of finding the other stored forms of a time
  {
    reason: 'A bound that is text with an offset can scan its whole day.',
    visitsMoreRows: ({ shape }) => shape.timeForm === 'offset',
  },
  {
    reason: 'SQLite can prefer the index of another column to the lookups of a unique time.',
    visitsMoreRows: ({ shape }, { model }) =>
      model.key === 'date' &&
      shape.field === 'id' &&
      shape.device === 'and' &&
      model.indexes.some(({ columns }) => columns === 'composite' || columns === 'covering'),
  },
  {
    reason: 'SQLite can sort all rows of two ranges that are joined by OR, despite a limit.',
    visitsMoreRows: ({ action, shape }, { model }) =>
      shape.operator === 'or' &&
      (action === 'findOne' || action === 'page') &&
      (shape.field === 'id' ? model.key === 'date' : /^(?:at|copy)$/.test(shape.field)),
  },
];

/** @returns the calls of one extension as text, and all other calls */
function callsOf(extension: string, { calls }: Observation): [string[], unknown[][]] {
  const { own = [], others = [] } = Object.groupBy(calls, ([name]) =>
    String(name).startsWith(extension) ? 'own' : 'others',
  );
  return [own.map((call) => inspect(call)), others];
}

/** Calls TypeORM's read after an insert once for each entity, with the id of its row. */
async function readEachRow(
  this: ObjectLiteral,
  proceed: (...args: unknown[]) => Promise<void>,
  result: InsertResult,
  entities: ObjectLiteral[],
): Promise<void> {
  const { raw } = result;
  const { generatedColumns, tableName } = this.expressionMap.mainAlias.metadata;
  const ids = entities.map(({ id }) => id).filter((id) => id !== undefined);
  const generated: number[] = [];
  if (generatedColumns.length > 0) {
    const sql = `SELECT id FROM ${quote(tableName)} WHERE id NOT IN (${ids.join()}) ORDER BY id DESC LIMIT ?`;
    const select = this.queryRunner.dataSource.driver.databaseConnection.prepare(sql);
    generated.push(...select.pluck().all(entities.length - ids.length));
  }
  for (const entity of entities) {
    result.raw = entity.id ?? generated.pop();
    await proceed(result, [entity]);
  }
  result.raw = raw;
}
