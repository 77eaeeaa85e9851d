/** The rules of a data source with `portedFrom`: the results of PostgreSQL or MySQL. */
import { MysqlInsertBuilder, PostgresInsertBuilder } from '../../compat/ported/insert-builders.js';
import { MysqlUpdateBuilder } from '../../compat/ported/mysql-update-builders.js';
import type { ValueRules } from '../value-rules.js';
import type { PortedFrom } from '../value-type.js';
import { truncate } from './clear-table.js';
import { adaptEntity, createValueType, typeName } from './declarations.js';
import { toDriverError } from './driver-errors.js';
import { requireRowCounts } from './limits.js';
import { portOperator } from './operators.js';
import { PortedWalker } from './ported-walker.js';
import { DEFINITIONS, dependsOnSchema, portedQuery } from './sent-query.js';

export const PORTED_RULES: Readonly<Record<PortedFrom, ValueRules>> = {
  postgres: {
    ...commonRules('postgres'),
    // PostgreSQL also counts the rows with a NULL.
    countedValueSql: (column) => `quote(${column})`,
    builders: { insert: PostgresInsertBuilder },
    clearTable: (runner, table, cascade) => truncate(runner, 'postgres', table, cascade),
  },
  mysql: {
    ...commonRules('mysql'),
    // MySQL omits every row with a NULL. The quotes are needed because the walker rejects `||` on some columns.
    countedValueSql: (column) => `nullif(quote(${column}), 'NULL')`,
    builders: { insert: MysqlInsertBuilder, update: MysqlUpdateBuilder },
    // TypeORM rejects `cascade` on MySQL, as it does on SQLite.
    clearTable: (runner, table, cascade) =>
      cascade ? undefined : truncate(runner, 'mysql', table, false),
  },
};

function commonRules(database: PortedFrom): ValueRules {
  return {
    dialect: database,
    isPorted: true,
    // Accept the weaker levels, because every transaction is serializable.
    isolationLevels: ['READ COMMITTED', 'REPEATABLE READ'],
    // On PostgreSQL, a NULL element equals nothing, like a random blob.
    arrayElementSql: 'coalesce("each"."atom", randomblob(16))',
    adaptEntity: (entity) => adaptEntity(entity, database),
    typeName: (column) => typeName(column, database),
    createColumnType: (column) => createValueType(column, database),
    convertOperator: (operator, subject) => portOperator(operator, { ...subject, database }),
    checkRowCounts: requireRowCounts,
    createWalker: (editor) => new PortedWalker(editor),
    definitions: { sql: DEFINITIONS, areNeededBy: dependsOnSchema },
    correctQuery: (query, dataSource, definitions) =>
      portedQuery(query, dataSource, database, definitions),
    toDriverError: (error, runner, query) => toDriverError(error, database, runner, query),
  };
}
