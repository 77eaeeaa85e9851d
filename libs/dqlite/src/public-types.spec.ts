/** The types of the public interface: checked by `npm run typecheck`. */
import type { DataSource, DeleteResult, InsertResult, Repository, UpdateResult } from 'typeorm';
import { describe, expectTypeOf, it } from 'vitest';
import {
  isDqliteError,
  timeLimit,
  type BatchSqlResult,
  type DqliteApp,
  type DqliteClient,
  type DqliteDataSource,
  type DqliteErrorCode,
  type ErrorParameters,
  type NodeInfo,
  type NodeRole,
  type SqlValue,
} from './index.js';

describe('a batch', () => {
  it('has the result type of each statement', () => {
    const run = (source: DqliteDataSource, items: Repository<{ id: number }>) =>
      source.batch([
        items.createQueryBuilder(),
        items.createQueryBuilder().insert(),
        { query: items.createQueryBuilder().update(), expectAffected: 1 },
        items.createQueryBuilder().delete(),
        { sql: 'SELECT ?', parameters: [1] },
      ]);
    expectTypeOf(run).returns.resolves.toEqualTypeOf<
      [{ id: number }[], InsertResult, UpdateResult, DeleteResult, BatchSqlResult]
    >();
  });
});

describe('values', () => {
  it('use bigints for identifiers and names for roles', () => {
    expectTypeOf<NodeInfo['id']>().toEqualTypeOf<bigint>();
    expectTypeOf<NodeRole>().toEqualTypeOf<'voter' | 'stand-by' | 'spare'>();
    expectTypeOf<bigint>().toExtend<SqlValue>();
    expectTypeOf<object>().not.toExtend<SqlValue>();
  });
});

describe('an application and its client', () => {
  it('return promises and accept signals', () => {
    expectTypeOf<DqliteApp['client']>().parameter(0).toEqualTypeOf<string>();
    expectTypeOf<DqliteApp['client']>().returns.toEqualTypeOf<DqliteClient>();
    expectTypeOf<Awaited<ReturnType<DqliteClient['query']>>['rows'][number]>().toExtend<
      readonly SqlValue[]
    >();
    expectTypeOf(timeLimit).toEqualTypeOf<(milliseconds: number) => AbortSignal>();
    expectTypeOf<DqliteDataSource>().toExtend<DataSource>();
  });
});

describe('errors', () => {
  it('are distinguished by their code', () => {
    expectTypeOf<'NO_LEADER'>().toExtend<DqliteErrorCode>();
    expectTypeOf<'OTHER'>().not.toExtend<DqliteErrorCode>();
    const error: unknown = undefined;
    if (isDqliteError(error)) expectTypeOf(error.code).toEqualTypeOf<DqliteErrorCode>();
  });

  it('require exactly the parameters of their template', () => {
    expectTypeOf<ErrorParameters<'NODE_STATE'>>().toEqualTypeOf<{
      readonly action: string | number | bigint;
      readonly state: string | number | bigint;
    }>();
  });
});
