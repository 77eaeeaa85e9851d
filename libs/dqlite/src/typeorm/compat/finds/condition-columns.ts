/** Finds the column to which a find operator applies. Every query builder resolves its conditions here. */
import type { EntityMetadata, ObjectLiteral, QueryBuilder } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import type { RelationMetadata } from 'typeorm/metadata/RelationMetadata.js';
import { quoteAlways } from '../../../sql/sql-names.js';
import { columnTypeOf } from '../../values/codecs.js';
import { isExact } from '../../values/exact/exact-type.js';
import type { ConditionColumn } from '../../values/value-rules.js';
import { resultsOf } from '../../values/statement-plans.js';

type Builder = QueryBuilder<ObjectLiteral>;

/** A table, a view or a subquery of the statement. */
interface Source {
  readonly alias: string;
  readonly entity: EntityMetadata | undefined;
  /** Its SQL in a FROM clause, if it is not an entity. */
  readonly from?: string;
}

/**
 * @param path a property, which follows its alias in a SELECT, or the subquery of a virtual column
 * @returns undefined if the path names no column of an entity or a subquery
 */
export function conditionColumn(builder: Builder, path: string): ConditionColumn | undefined {
  for (const source of sourcesOf(builder)) {
    const { alias, entity } = source;
    const prefix = builder.expressionMap.aliasNamePrefixingEnabled ? `${alias}.` : '';
    const property = path.startsWith(prefix) ? path.slice(prefix.length) : undefined;
    if (entity === undefined) {
      if (property !== undefined) return selectedColumn(builder, source, property);
      continue;
    }
    const column =
      property === undefined
        ? entity.columns.find((it) => subqueryOf(it, alias) === path)
        : entity.findColumnWithPropertyPath(property);
    if (column === undefined) continue;
    const type = columnTypeOf(column);
    if (entity.tableType !== 'view' && !column.isVirtualProperty) {
      return { column, type, isComputed: false };
    }
    // TypeORM only guesses the type of such a column.
    const sql = subqueryOf(column, alias) ?? quoteAlways(column.databaseName);
    const selected = selectedColumn(builder, source, sql);
    return {
      column: selected?.column ?? column,
      type: isExact(type) ? (selected?.type ?? type) : (type ?? selected?.type),
      isComputed: selected?.column === undefined,
    };
  }
  return undefined;
}

function sourcesOf(builder: Builder): Source[] {
  const { aliases, mainAlias, joinAttributes } = builder.expressionMap;
  // The builder within `Brackets` has only the main alias and the joins.
  const known =
    aliases.length > 0 || !mainAlias
      ? aliases
      : [mainAlias, ...joinAttributes.map((it) => it.alias)];
  // Find options add the joins of their relations only after they have built the conditions.
  const pending: { alias: string; relationMetadata: RelationMetadata }[] =
    Reflect.get(builder, 'joins') ?? [];
  return [
    ...known.map((it) =>
      it.hasMetadata
        ? { alias: it.name, entity: it.metadata }
        : {
            alias: it.name,
            entity: undefined,
            from: it.subQuery ?? quoteAlways(it.tablePath ?? ''),
          },
    ),
    ...pending.map((it) => ({
      alias: it.alias,
      entity: it.relationMetadata.inverseEntityMetadata,
    })),
  ];
}

function subqueryOf(
  { isVirtualProperty, query }: ColumnMetadata,
  alias: string,
): string | undefined {
  return isVirtualProperty && query ? `(${query(quoteAlways(alias))})` : undefined;
}

/** Follows the SQL through views, subqueries and common table expressions, as the conversion of the statement will. */
function selectedColumn(
  builder: Builder,
  { alias, entity, from = quoteAlways(entity?.tablePath ?? '') }: Source,
  sql: string,
): ConditionColumn | undefined {
  const query = `${commonTablesOf(builder)}SELECT ${sql} FROM ${from} ${quoteAlways(alias)}`;
  const [{ name, origin, type } = {}] = resultsOf(query, builder.dataSource);
  const isKnown = name !== undefined || origin !== undefined || type !== undefined;
  return isKnown ? { column: origin, type, isComputed: origin === undefined } : undefined;
}

function commonTablesOf(builder: Builder | undefined): string {
  if (builder === undefined) return '';
  return builder['createCteExpression']() || commonTablesOf(builder['parentQueryBuilder']);
}
