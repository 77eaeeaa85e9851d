/**
 * Adds our overrides to an object that TypeORM or the application has created. The object keeps its identity, its
 * properties and its class, and gets one more prototype in front of that class:
 *
 *     object -> our overrides -> the application's subclass, if any -> TypeORM's class
 */
import { types } from 'node:util';
import { DqliteError } from '../../errors/index.js';
import { type Class, originalMethods } from './original-methods.js';

interface Layer {
  /** The prototype that the object had before. */
  readonly base: object;
  /** The members of the overrides that TypeORM's class lacks. */
  readonly helpers: readonly string[];
  /** Undefined if that prototype belongs to the application. */
  readonly isOriginal: ((object: object) => boolean) | undefined;
}

/** Not a symbol, because the handlers of the application's proxies often expect strings. */
const LAYER = 'dqliteLayer';
const prototypes = new WeakMap<Class, WeakMap<object, object>>();

/**
 * The base for a class of overrides. In that class, `super` refers to the object's own class, which is `type` or a
 * subclass. The class is never instantiated, so its fields cannot have initializers. Their names begin with `dqlite`,
 * because they share the object with the application's fields.
 */
export function ownClass<Type extends Class>(type: Type): Type {
  const prototype: object = Object.create(type.prototype);
  for (const name of lineageOf(type).flatMap((it) => Object.getOwnPropertyNames(it.prototype))) {
    if (name === 'constructor') continue;
    // `super` passes the object to a getter. A Proxy would do the same at several times the cost.
    Object.defineProperty(prototype, name, {
      configurable: true,
      get(this: object): unknown {
        return ((layerOf(this)?.base ?? type.prototype) as Record<string, unknown>)[name];
      },
    });
  }
  return Object.assign(function () {}, { prototype }) as Class as Type;
}

/**
 * @param type the class of TypeORM of which `object` is an instance
 * @param overrides extends a result of {@link ownClass}
 * @param common provides the members that `overrides` lacks
 * @throws DqliteError `MISUSE` if a helper of `overrides` would hide a member of the application's subclass
 */
export function addOverrides<T extends object>(
  object: T,
  type: Class,
  overrides: Class,
  common?: Class,
): T {
  if (hasOverrides(object)) return object;
  const base: object = Object.getPrototypeOf(object);
  const known = prototypes.getOrInsertComputed(overrides, () => new WeakMap());
  const prototype = known.getOrInsertComputed(base, () =>
    createPrototype(base, type, overrides, common),
  );
  return Object.setPrototypeOf(object, prototype);
}

export function hasOverrides(object: object): boolean {
  return layerOf(object) !== undefined;
}

/** The prototype whose methods our overrides call. */
export function baseOf(object: object): object {
  return layerOf(object)?.base ?? object;
}

/** @throws DqliteError `MISUSE` if a field of the application's subclass hides a helper of the overrides */
export function requireHelpers(object: object): void {
  if (hasSubclass(object))
    refuseMember(
      object,
      layerOf(object)?.helpers.find((name) => Object.hasOwn(object, name)),
    );
}

function refuseMember(owner: object, name: string | undefined): void {
  if (name === undefined) return;
  throw new DqliteError('MISUSE', {
    what: `The member '${name}' of ${owner.constructor.name}`,
    reason: 'the data source adds a member of that name; rename yours',
  });
}

export function hasSubclass(object: object): boolean {
  return !Object.hasOwn(Object.getPrototypeOf(object), LAYER) || !layerOf(object)?.isOriginal;
}

/** Whether every method that the object can run is TypeORM's or ours, and no proxy can observe the calls. */
export function hasOnlyOriginalMethods(object: object): boolean {
  if (types.isProxy(object) || hasSubclass(object)) return false;
  return layerOf(object)?.isOriginal?.(object) === true;
}

function layerOf(object: object): Layer | undefined {
  return (object as { [LAYER]?: Layer })[LAYER];
}

function createPrototype(base: object, type: Class, overrides: Class, common?: Class): object {
  const ours = [...lineageOf(overrides).slice(0, -1), ...(common ? [common] : [])];
  const { constructor: _, ...members }: PropertyDescriptorMap = Object.assign(
    {},
    ...ours.toReversed().map(({ prototype }) => Object.getOwnPropertyDescriptors(prototype)),
  );
  const helpers = Object.keys(members).filter((name) => !(name in type.prototype));
  refuseMember(
    base,
    helpers.find((name) => name in base),
  );
  const isVisible = originalMethods([...ours, ...lineageOf(type)]);
  const overridden = Object.keys(members).filter((name) => name in type.prototype);
  const isBeneath = originalMethods(lineageOf(type), overridden);
  const isOriginal = (object: object): boolean => isVisible(object) && isBeneath(base);
  const layer: Layer = {
    base,
    helpers,
    isOriginal: base === type.prototype ? isOriginal : undefined,
  };
  // Hide the setter that builder-overrides.ts adds to the builders.
  if ('dataSource' in type.prototype) members['dataSource'] = { writable: true };
  return Object.create(base, { ...members, [LAYER]: { value: layer } });
}

/** A class, followed by those that it extends. */
function lineageOf(type: Class): Class[] {
  const parent: Class = Object.getPrototypeOf(type);
  return parent.prototype ? [type, ...lineageOf(parent)] : [type];
}
