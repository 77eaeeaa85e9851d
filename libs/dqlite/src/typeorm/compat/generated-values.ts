/**
 * A write completes its entities with the values that the database has generated. In a transaction, a later builder
 * sees those values. A batch builds all its statements first, so it must find out whether one of them reads such a value.
 *
 * A builder can read it through a relation, a JSON column, a transformer or a function. Each of these properties is
 * therefore replaced with a getter while the later statements are built. That is synchronous, so no other code sees them.
 */
import type { ObjectLiteral } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { rulesOf } from '../values/value-rules.js';
import type { Builder } from './batched-builder.js';
import { hasReturningClause } from './execute-hooks.js';
import { reloadedColumns } from './update-query-builder.js';

/** A builder has read a property that an earlier write sets. */
export interface Dependency {
  /** Such as `Cart.id`. */
  readonly property: string;
  /** The index of the earlier write. */
  readonly index: number;
  /** Whether the property had a value, which the write may keep or replace. */
  readonly hasValue: boolean;
}

/** Disposing of it gives the entities their own properties back. */
export class GeneratedValues extends DisposableStack {
  #read: Dependency[] = [];

  /** Calls `build`, and returns the dependencies of the statement that it builds. */
  dependenciesOf(build: () => void): readonly Dependency[] {
    const read: Dependency[] = [];
    this.#read = read;
    build();
    this.#read = [];
    return read;
  }

  /** Watches the entities of a builder that has built its statement. */
  watch(builder: Builder, index: number): void {
    const { expressionMap: map } = builder;
    if (!map.updateEntity || !map.mainAlias?.hasMetadata) return;
    const { metadata } = map.mainAlias;
    const entities = map.queryType === 'insert' ? [map.valuesSet ?? []].flat() : map.whereEntities;
    const columns = hasReturningClause(map) ? metadata.columns : reloadedColumns(map);
    for (const [row, entity] of entities.entries()) {
      for (const column of columns) {
        const [owner, name] = locate(entity, column);
        const value: unknown = owner[name];
        const known =
          name === column.propertyName ? knownKey(builder, row, column, value) : undefined;
        if (known !== undefined && known === value) continue;
        this.#replace(owner, name, () => {
          if (known !== undefined) return known;
          const property = `${metadata.name}.${column.propertyPath}`;
          this.#read.push({ property, index, hasValue: value !== undefined && value !== null });
          return value;
        });
      }
    }
  }

  #replace(owner: ObjectLiteral, name: string, get: () => unknown): void {
    const own = Object.getOwnPropertyDescriptor(owner, name);
    Object.defineProperty(owner, name, { get, enumerable: true, configurable: true });
    this.defer(() => {
      if (own === undefined) Reflect.deleteProperty(owner, name);
      else Object.defineProperty(owner, name, own);
    });
  }
}

/** The value that an INSERT is certain to leave in its entity: a given primary key, or a UUID from TypeORM. */
function knownKey(
  { dataSource, expressionMap: map }: Builder,
  row: number,
  column: ColumnMetadata,
  given: unknown,
): unknown {
  // Skip an insert with a conflict clause, because the entity may get the values of the existing row.
  if (map.queryType !== 'insert' || map.onIgnore || map.onUpdate) return undefined;
  if (given === undefined) return column.getEntityValue(map.locallyGenerated[row] ?? {});
  // PostgreSQL and MySQL can discard a given id.
  const mayDiscard = column.generationStrategy === 'increment' && rulesOf(dataSource).isPorted;
  const isKept = column.isPrimary && !mayDiscard && given !== null && typeof given !== 'function';
  return isKept ? given : undefined;
}

/** The property that holds the column's value, or the embedded entity that is missing on the way to it. */
function locate(
  entity: ObjectLiteral,
  { embeddedMetadata, propertyName }: ColumnMetadata,
): [owner: ObjectLiteral, name: string] {
  let owner = entity;
  for (const name of embeddedMetadata?.parentPropertyNames ?? []) {
    if (!owner[name]) return [owner, name];
    owner = owner[name];
  }
  return [owner, propertyName];
}
