/**
 * Applications replace TypeORM's methods, for example to add a tenant's condition. A shortcut may skip a method only if
 * that method is still the one that its class declares. The source of a class contains the source of each such method,
 * also in a bundle, so this check recognizes a replacement that was made before this package was loaded.
 */
import { DqliteError } from '../../errors/index.js';

export interface Class {
  readonly prototype: object;
}

type Method = (...args: never[]) => unknown;

/** The method within each wrapper of {@link wrapMethod}. All copies of this package in a process share the map. */
const WRAPPED = Symbol.for('microcluster.wrappedMethods');
const wrapped: WeakMap<Method, Method> = Reflect.get(globalThis, WRAPPED) ?? new WeakMap();
Reflect.set(globalThis, WRAPPED, wrapped);

const getterOf: (this: object, name: string) => unknown = Reflect.get({}, '__lookupGetter__');

/**
 * @param only the names to check. By default, these are all methods and getters of the classes, or all static ones.
 * @returns a test of whether an object has each of those members as one of the classes declares it
 */
export function originalMethods(
  classes: readonly Class[],
  only?: readonly string[] | 'static',
): (object: object) => boolean {
  const source = classes.map(sourceOf).join('\n');
  // Without the source, as after a compiler has turned the classes into functions, nothing can be proved.
  if (!classes.every(hasSource)) return () => false;
  const all = classes.flatMap((it) =>
    Object.getOwnPropertyNames(only === 'static' ? it : it.prototype),
  );
  // Omit the methods that a library has added, because TypeORM does not call them.
  const declared = new Set(all.filter((it) => it !== 'constructor' && source.includes(`${it}(`)));
  const names = typeof only === 'object' ? only : [...declared];
  const getters = new Set(source.match(/(?<=\bget )\w+(?=\()/g));
  const isInSource = new WeakMap<object, boolean>();
  const isDeclared = (value: unknown, name: string): boolean => {
    if (typeof value !== 'function') return false;
    const inner = wrapped.get(value as Method);
    if (inner) return isDeclared(inner, name);
    const isNamed = value.name === name || value.name === `get ${name}`;
    return isNamed && isInSource.getOrInsertComputed(value, () => source.includes(sourceOf(value)));
  };
  // Generate the lookups, which V8 then reduces to a few checks. A loop over the names takes about 7 µs for each find.
  const lookups = names.map((it) =>
    getters.has(it)
      ? `getterOf.call(object, ${JSON.stringify(it)})`
      : `object[${JSON.stringify(it)}]`,
  );
  const hasValues = compile(lookups.map((it, at) => `${it} === values[${at}]`).join(' && '));
  let values: unknown[] | undefined;
  let isOriginal = false;
  return (object) => {
    if (values && hasValues?.(object, getterOf, values)) return isOriginal;
    const current = names.map((it): unknown =>
      getters.has(it) ? getterOf.call(object, it) : Reflect.get(object, it),
    );
    isOriginal = names.every((name, at) => isDeclared(current[at], name));
    values = current;
    return isOriginal;
  };
}

/**
 * @param more the fields that the class itself does not use
 * @returns a test that no accessor on the prototype replaces a field
 */
export function plainFields(type: Class, more: readonly string[] = []): () => boolean {
  const source = sourceOf(type);
  const used = new Set(source.match(/(?<=\bthis\.)\w+/g));
  const fields = [...used, ...more].filter((it) => !new RegExp(`\\b${it}\\(`).test(source));
  const hasAny = compile(fields.map((it) => `"${it}" in object`).join(' || '));
  return () => !(hasAny?.(type.prototype) ?? fields.some((it) => it in type.prototype));
}

/** @returns undefined if the process forbids code generation */
function compile(condition: string): ((...args: unknown[]) => boolean) | undefined {
  try {
    return new Function('object', 'getterOf', 'values', `return ${condition}`) as () => boolean;
  } catch {
    return undefined;
  }
}

/**
 * For the methods that we implement without always calling TypeORM's.
 *
 * @returns a check that throws the DqliteError `MISUSE` if the application has replaced one of them on a prototype
 */
export function requireOriginal(
  owner: string,
  type: Class,
  names: readonly string[],
): (prototype?: object) => void {
  const isOriginal = hasSource(type) ? originalMethods([type], names) : () => true;
  return (prototype = type.prototype) => {
    if (isOriginal(prototype)) return;
    const name = names.find((it) => !originalMethods([type], [it])(prototype));
    throw new DqliteError('MISUSE', {
      what: `Replacing ${name}() in the class of ${owner}`,
      reason: 'the data source implements that method itself; wrap it on the instance instead',
    });
  };
}

function hasSource(type: Class): boolean {
  return sourceOf(type).startsWith('class');
}

function sourceOf(code: object): string {
  return Function.prototype.toString.call(code);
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
