import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  DataSource,
  DeleteQueryBuilder,
  InsertQueryBuilder,
  SelectQueryBuilder,
  UpdateQueryBuilder,
} from 'typeorm';
import { AbstractSqliteQueryRunner } from 'typeorm/driver/sqlite-abstract/AbstractSqliteQueryRunner.js';
import { QueryBuilder } from 'typeorm/query-builder/QueryBuilder.js';
import { QueryExpressionMap } from 'typeorm/query-builder/QueryExpressionMap.js';
import { RawSqlResultsToEntityTransformer } from 'typeorm/query-builder/transformer/RawSqlResultsToEntityTransformer.js';
import { describe, expect, it, onTestFinished } from 'vitest';
import { SqliteEngine } from '../../engine/sqlite/sqlite-engine.js';
import { DqliteDataSource } from '../data-source.js';
import { checkBehavior, REQUIRED_METHODS } from './check.js';
import { DqliteDeleteQueryBuilder } from './delete-query-builder.js';
import { DqliteInsertQueryBuilder } from './insert-query-builder.js';
import { PooledDriver } from './pooled-driver.js';
import { SchemaQueryRunner } from './schema-query-runner.js';
import { DqliteSelectQueryBuilder } from './select-query-builder.js';
import { SqliteDataSource } from './sqlite-data-source.js';
import { DqliteUpdateQueryBuilder } from './update-query-builder.js';

function engine(): SqliteEngine {
  const directory = mkdtempSync(join(tmpdir(), 'microcluster-compat-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return new SqliteEngine({ file: join(directory, 'test.sqlite') });
}

/** Replaces a method of TypeORM until the test ends. */
function replace(target: object, method: string, value: unknown): void {
  const original = Object.getOwnPropertyDescriptor(target, method);
  Object.defineProperty(target, method, { value, configurable: true, writable: true });
  onTestFinished(() => {
    if (original) Object.defineProperty(target, method, original);
    else Reflect.deleteProperty(target, method);
  });
}

/** Changes the result of a method of TypeORM until the test ends. */
function changeResult<T>(target: object, method: string, change: (result: T) => unknown): void {
  const original: (...args: unknown[]) => T = Reflect.get(target, method);
  replace(target, method, function (this: unknown, ...args: unknown[]) {
    return change(original.apply(this, args));
  });
}

function changeSchemaSql(method: string, from: string, to: string): void {
  changeResult<{ query: string }>(AbstractSqliteQueryRunner.prototype, method, ({ query }) => ({
    query: query.replace(from, to),
  }));
}

function incompatible(api: string): unknown {
  return expect.objectContaining({
    code: 'INCOMPATIBLE_DEPENDENCY',
    message: expect.stringContaining(`${api} is missing or has changed`),
  });
}

describe('the check of TypeORM methods', () => {
  it('names the installed version and the missing method', () => {
    replace(RawSqlResultsToEntityTransformer.prototype, 'hashEntityIds', undefined);
    expect(() => new DqliteDataSource({ engine })).toThrow(
      /typeorm \(\d+\.\d+\.\d+.*RawSqlResultsToEntityTransformer\.hashEntityIds\(\)/,
    );
  });

  it.each([
    ['DataSource', DataSource, 'buildMetadatas'],
    ['SelectQueryBuilder', SelectQueryBuilder, 'createLockExpression'],
    ['InsertQueryBuilder', InsertQueryBuilder, 'obtainQueryRunner'],
    ['DeleteQueryBuilder', DeleteQueryBuilder, 'getWherePredicateCondition'],
  ])('rejects a data source if %s lacks a method that we override', (owner, type, method) => {
    replace(type.prototype, method, undefined);
    expect(() => new DqliteDataSource({ engine })).toThrow(incompatible(`${owner}.${method}()`));
  });

  it('covers every method that a class in this folder overrides', () => {
    const unchecked = [
      SqliteDataSource,
      PooledDriver,
      SchemaQueryRunner,
      DqliteSelectQueryBuilder,
      DqliteInsertQueryBuilder,
      DqliteUpdateQueryBuilder,
      DqliteDeleteQueryBuilder,
    ].flatMap(({ prototype }) => {
      // A class of overrides extends a stand-in for TypeORM's prototype.
      const base: object = Object.getPrototypeOf(prototype).constructor.prototype;
      const checked = REQUIRED_METHODS.find(([, target]) => target === base)?.[2] ?? [];
      return Object.getOwnPropertyNames(prototype).filter(
        (name) => name !== 'constructor' && name in base && !checked.includes(name),
      );
    });
    expect(unchecked).toEqual([]);
  });
});

describe('the check of TypeORM behavior', () => {
  it('passes on the installed version', async () => {
    await expect(checkBehavior()).resolves.toBeUndefined();
  });

  it('fails initialize() when an UPDATE sets its date in another way', async () => {
    changeResult<string>(UpdateQueryBuilder.prototype, 'createUpdateExpression', (sql) =>
      sql.replace('CURRENT_TIMESTAMP', "datetime('now')"),
    );
    await expect(new DqliteDataSource({ engine }).initialize()).rejects.toEqual(
      incompatible('the SQL of UpdateQueryBuilder'),
    );
  });

  it('detects a renamed field of the expression map', async () => {
    changeResult<object>(QueryExpressionMap.prototype, 'clone', (map) => {
      Reflect.deleteProperty(map, 'locallyGenerated');
      return map;
    });
    await expect(checkBehavior()).rejects.toEqual(
      incompatible('QueryExpressionMap.locallyGenerated'),
    );
  });

  it('detects that the parameter array is copied', async () => {
    changeResult<[string, unknown[]]>(
      QueryBuilder.prototype,
      'getQueryAndParameters',
      ([sql, values]) => [sql, [...values]],
    );
    await expect(checkBehavior()).rejects.toEqual(incompatible('UpdateQueryBuilder.execute()'));
  });

  it('detects that a find waits before it builds its query', async () => {
    const original = SelectQueryBuilder.prototype['loadRawResults'];
    replace(SelectQueryBuilder.prototype, 'loadRawResults', async function (this: unknown, runner) {
      return original.call(this, await runner);
    });
    await expect(checkBehavior()).rejects.toEqual(
      incompatible('the synchronous start of QueryBuilder.execute()'),
    );
  });

  it('detects another form of the statements of a rebuild', async () => {
    changeSchemaSql('createTableSql', 'CREATE TABLE', 'CREATE TEMP TABLE');
    await expect(checkBehavior()).rejects.toEqual(
      incompatible('the statements of AbstractSqliteQueryRunner.recreateTable()'),
    );
  });

  it('keeps an unexpected error from TypeORM as the cause', async () => {
    replace(AbstractSqliteQueryRunner.prototype, 'enableSqlMemory', undefined);
    await expect(checkBehavior()).rejects.toMatchObject({
      code: 'INCOMPATIBLE_DEPENDENCY',
      cause: expect.any(TypeError),
    });
  });
});
