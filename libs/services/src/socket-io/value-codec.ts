/**
 * Copies the values that stay on the servers, such as `socket.data`. The format is JSON in which each array starts with
 * a type tag. As in JSON, `toJSON()` is applied, and functions and prototypes are omitted.
 */
import { types } from 'node:util';

/** Keeps the receiver's stack from overflowing. */
const MAX_DEPTH = 500;
const LENGTH_BYTES = 4;

type Encoded = null | boolean | number | string | Tagged | { [key: string]: Encoded };
type Tagged =
  | ['undefined']
  | ['number' | 'bigint' | 'date', string]
  | ['binary', number]
  | ['array' | 'set' | 'map', Encoded[]];

/**
 * @returns the JSON and each binary value, each preceded by its length
 * @throws if the value is circular, or if a getter or `toJSON()` throws
 */
export function encodeValue(value: unknown): Buffer {
  const binaries: Uint8Array[] = [];
  const json = Buffer.from(JSON.stringify(tag(value, binaries, new Set())));
  return Buffer.concat(
    [json, ...binaries].flatMap((segment) => {
      const length = Buffer.allocUnsafe(LENGTH_BYTES);
      length.writeUInt32BE(segment.length);
      return [length, segment];
    }),
  );
}

export function decodeValue(bytes: Buffer): unknown {
  const segments: Buffer[] = [];
  for (let end = 0; end < bytes.length;) {
    const start = end + LENGTH_BYTES;
    end = start + bytes.readUInt32BE(end);
    segments.push(bytes.subarray(start, end));
  }
  const [json, ...binaries] = segments;
  return untag(JSON.parse(String(json)), binaries);
}

function tag(
  value: unknown,
  binaries: Uint8Array[],
  ancestors: Set<object>,
  useToJson = true,
): Encoded {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return value;
  if (typeof value === 'number') return Number.isFinite(value) ? value : ['number', String(value)];
  if (typeof value === 'bigint') return ['bigint', String(value)];
  if (typeof value !== 'object') return ['undefined'];
  if (types.isDate(value)) return ['date', String(value.getTime())];
  if (types.isAnyArrayBuffer(value)) return ['binary', binaries.push(new Uint8Array(value)) - 1];
  if (ArrayBuffer.isView(value)) {
    return [
      'binary',
      binaries.push(new Uint8Array(value.buffer, value.byteOffset, value.byteLength)) - 1,
    ];
  }
  if (useToJson && 'toJSON' in value && typeof value.toJSON === 'function') {
    return tag(value.toJSON(), binaries, ancestors, false);
  }
  if (types.isBoxedPrimitive(value)) return tag(value.valueOf(), binaries, ancestors);
  if (ancestors.has(value) || ancestors.size > MAX_DEPTH) {
    throw new TypeError('The value is circular or nested too deeply');
  }
  ancestors.add(value);
  const encoded = tagCollection(value, (item) => tag(item, binaries, ancestors));
  ancestors.delete(value);
  return encoded;
}

function tagCollection(value: object, tagItem: (item: unknown) => Encoded): Encoded {
  if (Array.isArray(value)) return ['array', Array.from(value, tagItem)];
  if (types.isSet(value)) return ['set', Array.from(value, tagItem)];
  if (types.isMap(value)) return ['map', Array.from(value, tagItem)];
  // Use no prototype, so that `__proto__` is an ordinary key.
  const encoded: Record<string, Encoded> = Object.create(null);
  for (const [key, item] of Object.entries(value)) {
    if (item === undefined || typeof item === 'function' || typeof item === 'symbol') continue;
    encoded[key] = tagItem(item);
  }
  return encoded;
}

function untag(value: Encoded, binaries: readonly Buffer[]): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const untagItem = (item: Encoded): unknown => untag(item, binaries);
  if (!Array.isArray(value)) {
    // Unlike an assignment, `fromEntries()` makes `__proto__` an ordinary key.
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, untagItem(item)]));
  }
  switch (value[0]) {
    case 'number':
      return Number(value[1]);
    case 'bigint':
      return BigInt(value[1]);
    case 'date':
      return new Date(Number(value[1]));
    case 'binary':
      return binaries[value[1]];
    case 'array':
      return value[1].map(untagItem);
    case 'set':
      return new Set(value[1].map(untagItem));
    case 'map':
      return new Map(value[1].map(untagItem) as [unknown, unknown][]);
    case 'undefined':
      return undefined;
  }
}
