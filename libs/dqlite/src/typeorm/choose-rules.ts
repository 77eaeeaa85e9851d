/** Chooses the value rules of a data source, and reports an invalid or a missing `portedFrom`. */
import { inspect } from 'node:util';
import type { DataSource } from 'typeorm';
import { DqliteError } from '../errors/index.js';
import { mappedType } from './values/mapped-types.js';
import { rulesOf, type ValueRules } from './values/value-rules.js';
import { EXACT_RULES } from './values/exact/exact-rules.js';
import { PORTED_RULES } from './values/ported/ported-rules.js';
import { warnOnce } from './warn-once.js';

/**
 * @param value the option `portedFrom`
 * @throws DqliteError `MISUSE` unless it is valid or undefined
 */
export function chooseRules(value: unknown): ValueRules {
  if (value === undefined) return EXACT_RULES;
  if (value === 'postgres' || value === 'mysql') return PORTED_RULES[value];
  throw new DqliteError('MISUSE', {
    what: "The option 'portedFrom' of a DqliteDataSource",
    reason: `it must be 'postgres' or 'mysql', not ${inspect(value)}; omit it for an application that was written for SQLite`,
  });
}

/**
 * Suggests the option if it is missing, and a column has a type that TypeORM cannot use on SQLite.
 *
 * @param log receives the hint instead of a process warning
 */
export function suggestPortedFrom(dataSource: DataSource, log?: (hint: string) => void): void {
  if (rulesOf(dataSource) !== EXACT_RULES) return;
  const column = dataSource.entityMetadatas
    .flatMap(({ columns }) => columns)
    .find(
      ({ type, isArray }) =>
        (isArray && !String(type).startsWith('simple-')) || mappedType(type) !== undefined,
    );
  if (column === undefined) return;
  const type = column.isArray ? 'an array type' : `the type '${String(column.type)}'`;
  const hint =
    `The column ${column.entityMetadata.name}.${column.propertyPath} has ${type} of PostgreSQL or MySQL, ` +
    "but queries follow SQLite's rules and can return different results. " +
    "Set the TypeORM option portedFrom to 'postgres' or 'mysql', and generate a migration.";
  warnOnce('DQLITE_PORTED_FROM_MISSING', hint, log);
}
