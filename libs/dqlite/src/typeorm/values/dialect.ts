/** The option `portedFrom`. */
import type { DataSource } from 'typeorm';

/** The database that an application was written for. */
export type PortedFrom = 'postgres' | 'mysql';

/** The database whose results a query must have. It is `sqlite` without the option. */
export type Dialect = PortedFrom | 'sqlite';

/** @returns undefined if the data source behaves as TypeORM does on SQLite */
export function portedFrom({ options }: DataSource): PortedFrom | undefined {
  return Reflect.get(options, 'portedFrom');
}
