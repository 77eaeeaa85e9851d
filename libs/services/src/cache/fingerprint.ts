/** Measures and hashes a value of any type. A serializer would reject some values, and make others look equal. */
import { createHash } from 'node:crypto';
import { types } from 'node:util';

export interface Fingerprint {
  /** An estimate of the value's memory. */
  readonly bytes: number;
  /** Equal for equal values on all members. Undefined if a part of the value cannot be read. */
  readonly digest: string | undefined;
}

/** Stands for state that cannot be read: a closure, a getter, a private field or a native object. */
const HIDDEN = Symbol('hidden');
/** The built-in classes whose whole state {@link partsOf} reads. */
const READABLE_CLASSES = new Set(['Object', 'Array', 'Map', 'Set', 'Date', 'RegExp', 'URL']);
/** Matches the source of a class that is native or has private fields, also after TypeScript or SWC compiled them. */
const HIDING_SOURCE = /\[native code\]|\.#|private_?field/i;
const hidingPrototypes = new WeakMap<object, boolean>();

/** @param maxBytes reading stops above this size */
export function fingerprintOf(root: unknown, maxBytes: number): Fingerprint {
  const hash = createHash('sha256');
  const seen = new Map<object, number>();
  const pending: unknown[] = [root];
  let text = '';
  let binaryBytes = 0;
  let isComparable = true;
  while (pending.length > 0 && text.length + binaryBytes <= maxBytes) {
    const value = pending.pop();
    if (typeof value === 'function' || typeof value === 'symbol' || types.isProxy(value)) {
      isComparable = false;
    } else if (typeof value === 'string') {
      text += JSON.stringify(value);
    } else if (typeof value !== 'object' || value === null) {
      text += `${typeof value} ${Object.is(value, -0) ? '-0' : String(value)};`;
    } else if (seen.has(value)) {
      text += `seen ${seen.get(value)};`;
    } else if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) {
      text += `${value.constructor.name} ${value.byteLength};`;
      binaryBytes += value.byteLength;
      hash.update(ArrayBuffer.isView(value) ? (value as Uint8Array) : new Uint8Array(value));
    } else {
      seen.set(value, seen.size);
      if (value instanceof Blob) binaryBytes += value.size;
      const parts = partsOf(value);
      text += `${Object.getPrototypeOf(value)?.constructor?.name}(${parts.length})`;
      for (const part of parts) pending.push(part);
    }
  }
  return {
    bytes: Buffer.byteLength(text) + binaryBytes,
    digest: isComparable && pending.length === 0 ? hash.update(text).digest('base64') : undefined,
  };
}

function partsOf(value: object): unknown[] {
  const parts: unknown[] = [];
  if (types.isMap(value) || types.isSet(value)) parts.push([...value]);
  else if (types.isDate(value)) parts.push(value.getTime());
  else if (types.isRegExp(value) || value instanceof URL) parts.push(String(value));
  for (const key of Reflect.ownKeys(value)) {
    const property = Object.getOwnPropertyDescriptor(value, key);
    parts.push(String(key), property?.get === undefined ? property?.value : HIDDEN);
  }
  if (hidesState(Object.getPrototypeOf(value))) parts.push(HIDDEN);
  return parts;
}

function hidesState(prototype: object | null): boolean {
  if (prototype === null) return false;
  let hides = hidingPrototypes.get(prototype);
  if (hides === undefined) {
    const type: unknown = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value;
    hides =
      typeof type !== 'function' ||
      (!READABLE_CLASSES.has(type.name) &&
        HIDING_SOURCE.test(Function.prototype.toString.call(type))) ||
      hidesState(Object.getPrototypeOf(prototype));
    hidingPrototypes.set(prototype, hides);
  }
  return hides;
}

/** Leaves out the expiry time that Keyv appends. If Keyv's format changes, equal values only evict each other. */
export function fingerprintOfSerialized(text: string): Fingerprint {
  const value = text.replace(/,"expires":[\d.]+\}$/, '');
  return {
    bytes: Buffer.byteLength(text),
    digest: createHash('sha256').update(value).digest('base64'),
  };
}
