/**
 * Applications replace TypeORM's methods, for example to add a tenant's condition. A shortcut may skip a method only if
 * that method is still the one that its class declares. The source of a class contains the source of each such method,
 * also in a bundle, so this check recognizes a replacement that was made before this package was loaded.
 */
export interface Class {
  readonly prototype: object;
}

type Method = (...args: never[]) => unknown;

/** The method within each wrapper of {@link wrapMethod}. All copies of this package in a process share the map. */
const WRAPPED = Symbol.for('microcluster.wrappedMethods');
const wrapped: WeakMap<Method, Method> = Reflect.get(globalThis, WRAPPED) ?? new WeakMap();
Reflect.set(globalThis, WRAPPED, wrapped);

const lookupGetter: (this: object, name: string) => unknown = Reflect.get({}, '__lookupGetter__');

/**
 * @param only the names to check. By default, these are all methods and getters of the classes, or all static ones.
 * @returns a test of whether an object has each of those members as one of the classes declares it
 */
export function originalMethods(
  classes: readonly Class[],
  only?: readonly string[] | 'static',
): (object: object) => boolean {
  const source = classes.map((it) => Function.prototype.toString.call(it)).join('\n');
  const all = classes.flatMap((it) =>
    Object.getOwnPropertyNames(only === 'static' ? it : it.prototype),
  );
  // Omit the methods that a library has added, because TypeORM does not call them.
  const declared = new Set(all.filter((it) => it !== 'constructor' && source.includes(`${it}(`)));
  const members = Array.from(typeof only === 'object' ? only : declared, (name) => ({
    name,
    isGetter: source.includes(`get ${name}(`),
    last: null as unknown,
    isOriginal: false,
  }));
  const isDeclared = (value: unknown, name: string): boolean => {
    if (typeof value !== 'function') return false;
    const inner = wrapped.get(value as Method);
    if (inner) return isDeclared(inner, name);
    return value.name === name && source.includes(Function.prototype.toString.call(value));
  };
  return (object) => {
    for (const member of members) {
      const { name, isGetter } = member;
      const value = isGetter
        ? lookupGetter.call(object, name)
        : (object as Record<string, unknown>)[name];
      if (value !== member.last) {
        member.last = value;
        member.isOriginal = isDeclared(value, isGetter ? `get ${name}` : name);
      }
      if (!member.isOriginal) return false;
    }
    return true;
  };
}

/** Wraps a method of TypeORM for the whole process. The wrapper counts as original if the method does. */
export function wrapMethod<This, Args extends unknown[], Result>(
  { prototype }: Class,
  name: string,
  wrap: (method: (this: This, ...args: Args) => Result) => (this: This, ...args: Args) => Result,
): void {
  const method = Reflect.get(prototype, name);
  const value = wrap(method);
  wrapped.set(value, method);
  Object.defineProperty(prototype, name, { value, configurable: true, writable: true });
}
