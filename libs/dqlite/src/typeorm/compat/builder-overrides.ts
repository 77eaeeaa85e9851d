/**
 * Gives every query builder of our data sources our conversions and checks, whichever code creates it: TypeORM, a
 * library that replaces `createQueryBuilder()`, or the application with a subclass. Builders of other data sources in
 * the process stay as they are.
 */
import {
  type DataSource,
  DeleteQueryBuilder,
  InsertQueryBuilder,
  type ObjectLiteral,
  QueryBuilder,
  RelationQueryBuilder,
  SelectQueryBuilder,
  UpdateQueryBuilder,
} from 'typeorm';
import { SoftDeleteQueryBuilder } from 'typeorm/query-builder/SoftDeleteQueryBuilder.js';
import type { WhereClauseCondition } from 'typeorm/query-builder/WhereClause.js';
import { DqliteError } from '../../errors/index.js';
import { rulesOf } from '../values/value-rules.js';
import { DqliteDeleteQueryBuilder } from './delete-query-builder.js';
import { storedCondition } from './finds/find-conditions.js';
import { SqliteInsertBuilder } from './insert-query-builder.js';
import { type Class, wrapMethod } from './original-methods.js';
import { addOverrides, hasOverrides, ownClass } from './overrides.js';
import { withColumnNames } from './property-names.js';
import { requireApi } from './require-api.js';
import { DqliteSelectQueryBuilder } from './select-query-builder.js';
import { ambientRelationBuilder } from './unawaited-operations.js';
import { DqliteUpdateQueryBuilder } from './update-query-builder.js';

type Builder = QueryBuilder<ObjectLiteral>;

const WRITERS = [
  InsertQueryBuilder,
  UpdateQueryBuilder,
  SoftDeleteQueryBuilder,
  DeleteQueryBuilder,
];

/** The overrides of every kind of builder, unless that kind has its own. */
export abstract class CommonOverrides extends ownClass(QueryBuilder)<ObjectLiteral> {
  protected override replacePropertyNamesForTheWholeQuery(sql: string): string {
    return withColumnNames(this, sql, () => super.replacePropertyNamesForTheWholeQuery(sql));
  }

  protected override getWherePredicateCondition(
    path: string,
    value: unknown,
  ): WhereClauseCondition {
    return super.getWherePredicateCondition(path, storedCondition(this, path, value));
  }
}

const ORDINARY = { configurable: true, enumerable: true, writable: true };

/** The data source holds the function, so that several copies of this package can share TypeORM's prototype. */
const ADOPT = Symbol.for('microcluster.adoptBuilder');

/** @throws DqliteError `INCOMPATIBLE_DEPENDENCY` if TypeORM's builders no longer assign their data source */
export function overrideBuilders(dataSource: DataSource): void {
  Object.defineProperty(dataSource, ADOPT, { value: adopt, configurable: true });
  requireApi(hasOverrides(new SelectQueryBuilder(dataSource)), 'the constructor of QueryBuilder');
}

/** Call it once in a process, before {@link overrideBuilders}. */
export function patchBuilders(): void {
  // The constructor's assignment is the only step that all builders take. It leaves an ordinary property.
  Object.defineProperty(QueryBuilder.prototype, 'dataSource', {
    configurable: true,
    set(this: Builder, value: DataSource | undefined): void {
      if (value) adoptInto(value, this);
      // The overrides hide this setter, and an assignment is several times faster than a definition.
      if (value && hasOverrides(this)) (this as { dataSource: DataSource }).dataSource = value;
      else Object.defineProperty(this, 'dataSource', { value, ...ORDINARY });
    },
  });
  // `Object.setPrototypeOf()` removes the overrides. These methods run before a builder needs them.
  for (const name of ['createComment', 'getPredicates']) wrapMethod(QueryBuilder, name, restoring);
  for (const name of ['applyFindOptions', 'setLock'])
    wrapMethod(SelectQueryBuilder, name, restoring);
}

function restoring(method: (this: Builder, ...args: unknown[]) => unknown): typeof method {
  return function (...args) {
    if (!hasOverrides(this) && ADOPT in this.dataSource) {
      // The `execute()` of a write has already begun without its override.
      if (WRITERS.some((type) => this instanceof type)) {
        throw new DqliteError('MISUSE', {
          what: 'Replacing the prototype of a query builder that writes',
          reason: "it removes the data source's checks; call new YourBuilder(builder) instead",
        });
      }
      adoptInto(this.dataSource, this);
    }
    return method.apply(this, args);
  };
}

function adoptInto(dataSource: DataSource, builder: Builder): void {
  Reflect.get(dataSource, ADOPT)?.(builder, dataSource);
}

function adopt(builder: Builder, dataSource: DataSource): void {
  const { builders } = rulesOf(dataSource);
  const add = (type: Class, overrides: Class): unknown =>
    addOverrides(builder, type, overrides, CommonOverrides);
  const update = builders?.update ?? DqliteUpdateQueryBuilder;
  if (builder instanceof SelectQueryBuilder) add(SelectQueryBuilder, DqliteSelectQueryBuilder);
  else if (builder instanceof InsertQueryBuilder)
    add(InsertQueryBuilder, builders?.insert ?? SqliteInsertBuilder);
  else if (builder instanceof UpdateQueryBuilder) add(UpdateQueryBuilder, update);
  else if (builder instanceof SoftDeleteQueryBuilder) add(SoftDeleteQueryBuilder, update);
  else if (builder instanceof DeleteQueryBuilder) add(DeleteQueryBuilder, DqliteDeleteQueryBuilder);
  else if (builder instanceof RelationQueryBuilder) ambientRelationBuilder(builder, dataSource);
}
