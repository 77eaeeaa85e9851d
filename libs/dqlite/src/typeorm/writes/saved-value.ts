/**
 * Records the state of a caller's value, so that a statement that runs later can use that state.
 *
 * Only the objects that have changed since are replaced with copies. A copy lacks the identity and the private fields
 * of its original, which listeners and transformers may need.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ObjectLiteral } from 'typeorm';
import { copyParameter, isMutableParameter } from '../../values.js';

export interface SavedValue {
  /** Whether `current` is still the recorded value. */
  matches(current: unknown): boolean;
  /** The recorded value: the original if it is unchanged, and otherwise a copy. Dates and bytes are always copies. */
  restore(): unknown;
}

/** Records only which value it was, and not the state of an object. */
export class SavedIdentity implements SavedValue {
  constructor(private readonly value: unknown) {}

  matches(current: unknown): boolean {
    return Object.is(current, this.value);
  }

  restore(): unknown {
    return this.value;
  }
}

/** Records the own properties of an object or an array, and the inherited ones in `names`. */
export class SavedObject implements SavedValue {
  readonly members = new Map<string, SavedValue>();
  readonly #ownCount: number;

  constructor(
    readonly original: ObjectLiteral,
    save: (value: unknown, name: string) => SavedValue,
    names: Iterable<string> = [],
  ) {
    const own = Object.keys(original);
    this.#ownCount = own.length;
    for (const name of own) this.members.set(name, save(original[name], name));
    for (const name of names) {
      if (!this.members.has(name)) this.members.set(name, save(original[name], name));
    }
  }

  matches(current: unknown): boolean {
    const { original } = this;
    if (current !== original || Object.keys(original).length !== this.#ownCount) return false;
    for (const [name, saved] of this.members) if (!saved.matches(original[name])) return false;
    return true;
  }

  restore(): ObjectLiteral {
    return this.matches(this.original) ? this.original : this.copy();
  }

  copy(): ObjectLiteral {
    const { original } = this;
    const copy = Array.isArray(original) ? [] : Object.create(Object.getPrototypeOf(original));
    for (const [at, [name, saved]] of [...this.members].entries()) {
      const value = saved.restore();
      const enumerable = at < this.#ownCount;
      if (!enumerable && value === undefined && !(name in copy)) continue;
      // Define the property, because an inherited setter may use a private field.
      Object.defineProperty(copy, name, { value, enumerable, writable: true, configurable: true });
    }
    return copy;
  }
}

/**
 * Records a value with everything that it contains, as far as that is visible from outside.
 *
 * @param visit is called once with each object, and can record it in another way
 */
export function saveDeeply(
  root: unknown,
  visit: (object: object) => SavedValue | undefined,
): SavedValue {
  const seen = new Map<object, SavedValue>();
  const save = (value: unknown): SavedValue => {
    if (typeof value !== 'object' || value === null) return new SavedIdentity(value);
    if (isMutableParameter(value)) return saveParameter(value);
    const known = seen.get(value);
    if (known) return known;
    // An object that contains itself finds this entry.
    seen.set(value, new SavedIdentity(value));
    const isCollection = value instanceof Map || value instanceof Set;
    const saved =
      visit(value) ?? (isCollection ? saveCollection(value, save) : new SavedObject(value, save));
    seen.set(value, saved);
    return saved;
  };
  return save(root);
}

function saveParameter(original: object): SavedValue {
  const copy = copyParameter(original);
  const matches = (current: unknown): boolean =>
    current === original && isDeepStrictEqual(copyParameter(original), copy);
  return { matches, restore: () => copy };
}

function saveCollection(
  original: Map<unknown, unknown> | Set<unknown>,
  save: (value: unknown) => SavedValue,
): SavedValue {
  const saved = Array.from(original.entries(), ([key, value]) => [save(key), save(value)] as const);
  const matches = (current: unknown): boolean =>
    current === original &&
    original.size === saved.length &&
    [...original.entries()].every(
      ([key, value], at) => saved[at]?.[0].matches(key) && saved[at][1].matches(value),
    );
  const copy = (): unknown =>
    original instanceof Set
      ? new Set(saved.map(([key]) => key.restore()))
      : new Map(saved.map(([key, value]) => [key.restore(), value.restore()]));
  return { matches, restore: () => (matches(original) ? original : copy()) };
}
