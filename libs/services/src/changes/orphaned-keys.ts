/** Finds the keys of an `@ExternalKeys()` method that have no row. */
import { inspect } from 'node:util';
import { DqliteDataSource } from '@microcluster/dqlite';
import { Injectable } from '@nestjs/common';
import { ServiceDatabase, type Parameter } from '../common/service-database.js';
import { ServiceError } from '../common/service-error.js';
import { PAGE_SIZE } from './change-log.js';
import { quoteName, type EntityKeys } from './row-keys.js';

@Injectable()
export class OrphanedKeys {
  constructor(
    private readonly database: ServiceDatabase,
    private readonly dataSource: DqliteDataSource,
  ) {}

  /**
   * Yields them in pages, as the log would store them.
   *
   * @param result what the method `label` has returned
   * @throws ServiceError `MISUSE` if that is not a list of keys
   */
  async *find(
    table: EntityKeys,
    result: unknown,
    label: string,
    signal: AbortSignal,
  ): AsyncGenerator<string[]> {
    const object = Object(result);
    if (
      typeof result === 'string' ||
      !(Symbol.iterator in object || Symbol.asyncIterator in object)
    )
      throw notKeys(table, label, result);
    let page: Parameter[][] = [];
    for await (const key of object) {
      signal.throwIfAborted();
      if (page.push(this.valuesOf(table, key, label)) < PAGE_SIZE) continue;
      yield await this.withoutRow(table, page);
      page = [];
    }
    // An aborted method may have returned early, so its list can be incomplete.
    signal.throwIfAborted();
    if (page.length > 0) yield await this.withoutRow(table, page);
  }

  private valuesOf(table: EntityKeys, key: unknown, label: string): Parameter[] {
    return table.primaryColumns.map((column) => {
      const value: unknown = column.getEntityValue(Object(key));
      if (value === undefined || value === null) throw notKeys(table, label, key);
      return this.dataSource.driver.preparePersistentValue(value, column) as Parameter;
    });
  }

  private async withoutRow(table: EntityKeys, page: readonly Parameter[][]): Promise<string[]> {
    const columns = table.primaryColumns.map((column, at) => {
      const given = `given.column${at + 1}`;
      // Convert as an insert would. For example, TypeORM represents a `bigint` as a string.
      const cast = `CAST(${given} AS ${this.dataSource.driver.normalizeType(column)})`;
      return {
        literal: `quote(iif(${cast} = ${given}, ${cast}, ${given}))`,
        matches: `stored.${quoteName(column.databaseName)} = ${given}`,
      };
    });
    const rows = await this.database.query<{ key: string }>(
      `SELECT DISTINCT ${columns.map(({ literal }) => literal).join(` || ',' || `)} AS key
        FROM (VALUES ${page.map((values) => `(${values.map(() => '?').join()})`).join()}) AS given
        WHERE NOT EXISTS (SELECT 1 FROM ${quoteName(table.source)} AS stored WHERE ${columns.map(({ matches }) => matches).join(' AND ')})`,
      page.flat(),
    );
    return rows.map(({ key }) => key);
  }
}

function notKeys({ primaryColumns }: EntityKeys, label: string, value: unknown): ServiceError {
  const example = primaryColumns.map(({ propertyPath }) => propertyPath).join(', ');
  return new ServiceError(
    'MISUSE',
    `${label}() must return a list of keys, such as [{ ${example} }], and not ${inspect(value, { depth: 1 })}`,
  );
}
