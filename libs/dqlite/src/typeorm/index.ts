/** The TypeORM data source, which works on any engine. */
export type {
  BatchResult,
  BatchResults,
  BatchSelectBuilder,
  BatchSqlResult,
  BatchStatement,
  BatchWriteBuilder,
} from './batch-types.js';
export { DqliteDataSource, type DqliteDataSourceOptions } from './data-source.js';
export type { PortedFrom } from './ported/ported-from.js';
export type { RetryCallOptions } from './retry-calls.js';
export { withSqlOptions } from './query-options.js';
