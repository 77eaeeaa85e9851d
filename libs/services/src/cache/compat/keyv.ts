/**
 * Tells a store which Keyv instances use it. Keyv has no API for that, and Nest creates its Keyv itself. Keyv 5 calls
 * its own `generateIterator()` whenever it gets an iterable store, so this file wraps that method.
 */
import { createRequire } from 'node:module';
import { Keyv } from 'keyv';

/** Keyv treats a store as iterable only if its options name one of a few databases. */
export const ITERABLE_STORE_OPTIONS: {} = { dialect: 'sqlite' };

/** Returns the store that `keyv` uses from now on. */
type CreateView = (keyv: Keyv) => object;

const factories = new WeakMap<object, CreateView>();
const owners = new WeakMap<object, Keyv>();
const wrapped = new WeakSet<typeof Keyv>();

/**
 * Gives each Keyv that is created on `store` its own view of it, and turns off its default serializer, as cache-manager
 * does for its default store. A Keyv on any other store is unaffected.
 *
 * @returns false if the installed Keyv does not allow this. It then uses `store` itself.
 */
export function provideViews(store: object, createView: CreateView): boolean {
  for (const type of keyvClasses()) wrap(type);
  factories.set(store, createView);
  return owners.has(new Keyv({ store }).store);
}

function wrap(type: typeof Keyv): void {
  if (wrapped.has(type)) return;
  wrapped.add(type);
  const { generateIterator, serialize, deserialize } = new type();
  type.prototype.generateIterator = function (this: Keyv, iterator) {
    const createView = factories.get(this.store);
    if (createView === undefined || owners.get(this.store) === this)
      return generateIterator.call(this, iterator);
    if (this.serialize === serialize && this.deserialize === deserialize && !this.compression) {
      this.serialize = undefined;
      this.deserialize = undefined;
    }
    const view = createView(this);
    factories.set(view, createView);
    owners.set(view, this);
    // The setter calls this method again, and assigns the view's iterator.
    this.store = view;
    return this.iterator as typeof iterator;
  };
}

/** The package has one class for `import` and another for `require()`. */
function keyvClasses(): (typeof Keyv)[] {
  try {
    return [Keyv, createRequire(import.meta.url)('keyv').Keyv];
  } catch {
    // A bundled application has no node_modules.
    return [Keyv];
  }
}
