/** Describes the part of a find's options that is the same for all values. */
import type { FindManyOptions } from 'typeorm';

/** The options that can be part of a shape. A find with any other, such as `cache` or `comment`, is not cached. */
const SHAPE_OPTIONS: ReadonlySet<string> = new Set([
  'loadEagerRelations',
  'loadRelationIds',
  'lock',
  'order',
  'relationLoadStrategy',
  'relations',
  'select',
  'withDeleted',
]);
/** Ends the description of a cyclic object. */
const MAX_DEPTH = 12;

/**
 * @returns a text that is equal only for options that differ in nothing but `where`, `skip` and `take`, or undefined
 * if the options are not plain data
 */
export function describeShape(options: FindManyOptions): string | undefined {
  if (!isPlainObject(options) || options.lock?.mode === 'optimistic') return undefined;
  let text = '';
  for (const name in options) {
    const value: unknown = Reflect.get(options, name);
    if (value === undefined || name === 'where') continue;
    if ((name === 'skip' || name === 'take') && Number.isSafeInteger(value)) continue;
    const described = SHAPE_OPTIONS.has(name) ? describe(value, MAX_DEPTH) : undefined;
    if (described === undefined) return undefined;
    text += name + described;
  }
  return text;
}

/** Unlike JSON, the result keeps undefined properties, whose names TypeORM checks. */
function describe(value: unknown, depth: number): string | undefined {
  if (typeof value === 'string') return `"${value.length}"${value}`;
  if (value === null || value === undefined) return `=${value};`;
  if (typeof value === 'boolean' || typeof value === 'number') return `=${value};`;
  if (depth === 0 || !(isPlainObject(value) || Array.isArray(value))) return undefined;
  let text = Array.isArray(value) ? '[' : '{';
  for (const name in value) {
    const described = describe(Reflect.get(value, name), depth - 1);
    if (described === undefined) return undefined;
    text += `${name.length}:${name}${described}`;
  }
  return `${text}}`;
}

function isPlainObject(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}
