/** Chooses the value rules of a data source, and reports an invalid or a missing `portedFrom`. */
import { inspect } from 'node:util';
import type { DataSource } from 'typeorm';
import { DqliteError } from '../errors/index.js';
import { mappedType } from './values/mapped-types.js';
import { rulesOf, type ValueRules } from './values/value-rules.js';
import { EXACT_RULES } from './values/exact/exact-rules.js';
import { PORTED_RULES } from './values/ported/ported-rules.js';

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

/** @throws DqliteError `MISUSE` unless `value` is an array of strings or undefined */
export function checkAllowDifferences(value: unknown): void {
  if (value === undefined || (Array.isArray(value) && value.every((it) => typeof it === 'string')))
    return;
  throw new DqliteError('MISUSE', {
    what: "The option 'allowDifferences' of a DqliteDataSource",
    reason: 'it must be an array of the fragments that RESULT_MAY_DIFFER errors have named',
  });
}

/** The hints that this process has given. An application often creates several data sources from the same entities. */
const given = new Set<string>();

/**
 * Suggests the option if the entities need it.
 *
 * @param log receives the hint. By default, it is a process warning, because TypeORM logs nothing unless configured to.
 */
export function suggestPortedFrom(
  dataSource: DataSource,
  log: (hint: string) => void = warnOnce,
): void {
  const hint = portedFromHint(dataSource);
  if (hint === undefined) return;
  log(hint);
  given.add(hint);
}

function warnOnce(hint: string): void {
  if (!given.has(hint)) process.emitWarning(hint, { code: 'DQLITE_PORTED_FROM_MISSING' });
}

/** Advice to set the option, if it is missing and a column has a type that TypeORM cannot use on SQLite. */
function portedFromHint(dataSource: DataSource): string | undefined {
  if (rulesOf(dataSource) !== EXACT_RULES) return undefined;
  const column = dataSource.entityMetadatas
    .flatMap(({ columns }) => columns)
    .find(
      ({ type, isArray }) =>
        (isArray && !String(type).startsWith('simple-')) || mappedType(type) !== undefined,
    );
  if (column === undefined) return undefined;
  const type = column.isArray ? 'an array type' : `the type '${String(column.type)}'`;
  return (
    `The column ${column.entityMetadata.name}.${column.propertyPath} has ${type} of PostgreSQL or MySQL, ` +
    "but queries follow SQLite's rules and can return different results. " +
    "Set the TypeORM option portedFrom to 'postgres' or 'mysql', and generate a migration."
  );
}
