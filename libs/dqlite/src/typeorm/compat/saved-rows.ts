/**
 * Gives a builder that runs later the rows that it had when it was added: the values of an insert or an update, and the
 * entities of `whereEntity()`.
 *
 * The builder normally runs on the caller's own entities. If the caller has changed one, it runs on a copy with the
 * recorded values, and passes the generated values on to the original.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Driver, EntityMetadata, ObjectLiteral } from 'typeorm';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { isMutableParameter } from '../../values.js';
import { PreparedValue } from '../values/parameters.js';
import { saveDeeply, SavedIdentity, SavedObject, type SavedValue } from '../writes/saved-value.js';
import type { Builder } from './batched-builder.js';
import { callsListeners } from './listeners.js';

/** The properties that a write reads. An embedded entity has a shape too, and so has the key of a related one. */
type Shape = Map<string, Shape | ColumnMetadata>;

/** The entities of the statements that have not run yet. A later statement sees what the database gives them. */
export type PendingRows = Map<object, SavedRow>;

/** The copy of a row shares no embedded entity with its original, because the statement completes those too. */
class SavedEntity extends SavedObject {
  override restore(): ObjectLiteral {
    return this.copy();
  }
}

/** One entity of one or more statements. As a member of a later row, it stands for the object that they run on. */
export class SavedRow implements SavedValue {
  /** Set if the caller has inserted the same object again. Only its last insert completes the object. */
  isReused = false;
  isComplete = false;
  #copy: ObjectLiteral | undefined;
  /** The values of the copy's columns before its statement. */
  #before: readonly unknown[] = [];

  /** @param owner the first statement that uses it. Its builder changes the entity, so later ones do not check it. */
  constructor(
    readonly saved: SavedObject,
    readonly metadata: EntityMetadata | undefined,
    readonly owner: SavedRows,
  ) {}

  matches(current: unknown): boolean {
    return current === this.restore();
  }

  restore(): ObjectLiteral {
    return this.#copy ?? this.saved.original;
  }

  /** Without metadata, nothing completes the row or converts its values, so it is always copied. */
  copyIfChanged(): void {
    const { saved, metadata } = this;
    if (this.#copy || (metadata && !this.isReused && saved.matches(saved.original))) return;
    const copy = saved.copy();
    this.#copy = copy;
    this.#before = this.#columns.map((column) => column.getEntityValue(copy));
  }

  /** Passes on what the database and the listeners have set, except where the caller has set another value. */
  complete(): void {
    this.isComplete = true;
    const [copy, { original }] = [this.#copy, this.saved];
    if (copy === undefined || this.isReused) return;
    for (const [at, column] of this.#columns.entries()) {
      const [before, after] = [this.#before[at], column.getEntityValue(copy)];
      if (after !== before && isDeepStrictEqual(column.getEntityValue(original), before))
        column.setEntityValue(original, after);
    }
    this.#before = this.#columns.map((column) => column.getEntityValue(copy));
  }

  get #columns(): ColumnMetadata[] {
    return this.metadata?.columns.filter(({ isVirtual }) => !isVirtual) ?? [];
  }
}

/** The rows of one builder. */
export class SavedRows {
  readonly #values: readonly unknown[];
  readonly #whereEntities: readonly unknown[];
  readonly #isList: boolean;
  readonly #metadata: EntityMetadata | undefined;

  /**
   * @param builder a copy, which {@link restore} changes
   * @param isOwnMoment whether the caller can have changed an entity since the previous statement
   */
  constructor(
    private readonly builder: Builder,
    private readonly pending: PendingRows,
    isOwnMoment: boolean,
  ) {
    const { mainAlias, valuesSet, whereEntities, queryType } = builder.expressionMap;
    this.#metadata = mainAlias?.hasMetadata ? mainAlias.metadata : undefined;
    this.#isList = Array.isArray(valuesSet);
    const isNewRow = isOwnMoment && queryType === 'insert';
    this.#values = [valuesSet].flat().map((row) => this.#saveRow(row, isNewRow));
    this.#whereEntities = whereEntities.map((row) => this.#saveRow(row, false));
    // An update does not complete its values.
    for (const row of queryType === 'insert' ? this.#values : this.#whereEntities) {
      if (row instanceof SavedRow && row.metadata) pending.set(row.saved.original, row);
    }
  }

  /** Call it for all statements in order before the first one runs, and again before each that runs by itself. */
  restore(): void {
    const restore = (row: unknown): unknown => {
      if (!(row instanceof SavedRow)) return row;
      if (row.owner === this) row.copyIfChanged();
      return row.restore();
    };
    const values = this.#values.map(restore);
    Object.assign(this.builder.expressionMap, {
      valuesSet: this.#isList ? values : values[0],
      whereEntities: this.#whereEntities.map(restore),
    });
  }

  /** Call it after the statement has run. */
  complete(): void {
    for (const row of [...this.#values, ...this.#whereEntities])
      if (row instanceof SavedRow) row.complete();
  }

  #saveRow(row: unknown, isNewRow: boolean): unknown {
    if (!hasProperties(row)) return row;
    const metadata = this.#metadata;
    const earlier = this.#pendingRow(row);
    if (earlier && isNewRow && earlier.metadata === metadata) earlier.isReused = true;
    else if (earlier?.saved.matches(row)) return earlier;
    return new SavedRow(
      this.#saveObject(row, metadata && shapes.getOrInsertComputed(metadata, shapeOf)),
      metadata,
      this,
    );
  }

  #pendingRow(entity: object): SavedRow | undefined {
    const row = this.pending.get(entity);
    return row?.isComplete ? undefined : row;
  }

  /** @param shape undefined if every property is a column */
  #saveObject(object: ObjectLiteral, shape: Shape | undefined): SavedObject {
    const save = (value: unknown, name: string): SavedValue => {
      const member = shape?.get(name);
      if (shape && !member) return new SavedIdentity(value);
      if (!(member instanceof Map)) return this.#saveColumn(value, member);
      if (!hasProperties(value)) return this.#saveColumn(value, undefined);
      const earlier = this.#pendingRow(value);
      const hasSameKey = (key: string): boolean | undefined =>
        earlier?.saved.members.get(key)?.matches(value[key]);
      return earlier && [...member.keys()].every(hasSameKey)
        ? earlier
        : this.#saveObject(value, member);
    };
    // Skip the getter of a lazy relation, which would load it.
    const names = shape?.keys().filter((name) => !shape.has(lazyName(name)));
    return new SavedEntity(object, save, names);
  }

  #saveColumn(value: unknown, column: ColumnMetadata | undefined): SavedValue {
    if (typeof value === 'function')
      return this.#saveResult(
        new SavedIdentity(value),
        value,
        () => value(),
        (sql) => () => sql,
      );
    if (typeof value !== 'object' || value === null) return new SavedIdentity(value);
    let mayHideState = false;
    const saved = saveDeeply(value, (object) => {
      mayHideState ||= !Array.isArray(object) && Object.getPrototypeOf(object) !== Object.prototype;
      const earlier = this.#pendingRow(object);
      return earlier?.saved.matches(object) ? earlier : undefined;
    });
    // A listener needs the property's own type.
    if (!mayHideState || !column || callsListeners(this.builder)) return saved;
    const driver: Driver = this.builder.dataSource.driver;
    const prepare = (): unknown => driver.preparePersistentValue(value, column);
    return this.#saveResult(saved, value, prepare, (prepared) => new PreparedValue(prepared));
  }

  /**
   * Records what a value yields, because that can depend on variables and private fields.
   *
   * @param fix makes a value that always yields the result
   */
  #saveResult(
    saved: SavedValue,
    original: unknown,
    compute: () => unknown,
    fix: (result: unknown) => unknown,
  ): SavedValue {
    const attempt = (): unknown => {
      try {
        return compute();
      } catch {
        // The builder reports the error, unless an earlier statement supplies what is missing.
        return undefined;
      }
    };
    const result = attempt();
    if (result === undefined) return saved;
    // If the result is unchanged when the statements begin, it may follow the values that earlier ones generate.
    const mayFollow = this.pending.size > 0;
    let isSame = false;
    const matches = (current: unknown): boolean => {
      if (!saved.matches(current)) return false;
      if (!isSame || !mayFollow) isSame = isDeepStrictEqual(attempt(), result);
      return isSame;
    };
    return { matches, restore: () => (matches(original) ? original : fix(result)) };
  }
}

function hasProperties(value: unknown): value is ObjectLiteral {
  return typeof value === 'object' && value !== null && !isMutableParameter(value);
}

const shapes = new WeakMap<EntityMetadata, Shape>();

function shapeOf(metadata: EntityMetadata): Shape {
  const shape: Shape = new Map();
  for (const column of metadata.columns) addColumn(shape, column);
  return shape;
}

function addColumn(shape: Shape, column: ColumnMetadata): void {
  const { embeddedMetadata, relationMetadata: relation, referencedColumn, propertyName } = column;
  const owner = (embeddedMetadata?.parentPropertyNames ?? []).reduce(memberShape, shape);
  if (relation?.propertyName !== propertyName) owner.set(propertyName, column);
  if (!relation || !referencedColumn) return;
  const key = memberShape(owner, relation.propertyName);
  addColumn(key, referencedColumn);
  if (relation.isLazy) owner.set(lazyName(relation.propertyName), key);
}

function memberShape(shape: Shape, name: string): Shape {
  const known = shape.get(name);
  const member: Shape = known instanceof Map ? known : new Map();
  shape.set(name, member);
  return member;
}

/** The property in which TypeORM keeps the value of a lazy relation. */
function lazyName(name: string): string {
  return `__${name}__`;
}
