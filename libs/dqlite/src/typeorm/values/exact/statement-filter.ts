/**
 * Finds the statements that need `ExactWalker`, because parsing costs as much as running a short query. The values that
 * TypeORM passes for entities and find options are already converted, except for the bounds of a time.
 */
import type { EntityMetadata } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { exactTypeOf } from '../codecs.js';

const OWN_PARAMETER = String.raw`(?<!\d):(?!(?:\.\.\.)?orm_)[\w.]`;
const LONG_NUMBER = String.raw`[\d.]{16}`;
const VALUE = new RegExp(String.raw`${OWN_PARAMETER}|${LONG_NUMBER}|'\d{4}[-/]`);
/** TypeORM repeats the defaults in every row, and they have the stored form. */
const INSERTED_VALUE = new RegExp(String.raw`${OWN_PARAMETER}|${LONG_NUMBER}|'\d{4}-\d\d-\d\dT`);
/** TypeORM's selection of a column. A fragment that uses its alias repeats the column's name. */
const SELECTION = /"(\w+)"\."(\w+)" AS "\1_\2"/g;

export function statementFilter(entities: readonly EntityMetadata[]): (sql: string) => boolean {
  const columns = entities.flatMap((entity) => entity.columns);
  const compared = namesOf(columns, (column) => {
    const type = exactTypeOf(column)?.declaration.type ?? 'integer';
    return type !== 'integer' || column.entityMetadata.tableType === 'view';
  });
  const assigned = namesOf(columns, (column) => !column.isVersion && !!exactTypeOf(column));
  const isNamed = new RegExp(String.raw`(?<![a-z\d])${compared}(?!\w)`, 'i');
  const times = namesOf(
    columns,
    (it) =>
      exactTypeOf(it)?.declaration.type === 'datetime' || it.entityMetadata.tableType === 'view',
  );
  const isTimeRange = new RegExp(String.raw`\b${times}"? (?:[<>]=?|BETWEEN) :orm_`);
  const isComputed = new RegExp(
    String.raw`(?:SET|,) ["\`]${assigned}["\`] = (?!(?::orm_param_\d+|EXCLUDED\.\S+|strftime\([^)]*\))(?:,| WHERE| RETURNING|$))`,
  );
  return (sql) => {
    if (isComputed.test(sql) || isTimeRange.test(sql)) return true;
    if (sql.includes('INSERT INTO ') && INSERTED_VALUE.test(sql)) return true;
    const hasOnlyValues = sql.startsWith('INSERT INTO ') && !sql.includes(' WHERE ');
    return !hasOnlyValues && VALUE.test(sql) && isNamed.test(sql.replaceAll(SELECTION, ''));
  };
}

/** A pattern for the names of the matching columns. */
function namesOf(
  columns: readonly ColumnMetadata[],
  matches: (column: ColumnMetadata) => boolean,
): string {
  const names = new Set(
    columns.filter(matches).map(({ databaseName }) => RegExp.escape(databaseName)),
  );
  return names.size === 0 ? '(?!)' : `(?:${[...names].join('|')})`;
}
