/** Converts a job's data, result and progress to JSON, and rejects values that JSON would silently lose. */
import { Stream } from 'node:stream';
import { types } from 'node:util';
import { describeFailure, isServiceError, ServiceError } from '../common/service-error.js';

/**
 * @param subject names the value in the error message
 * @returns `null` for `undefined`
 * @throws ServiceError `INVALID_ARGUMENT` or `TOO_LARGE`
 */
export function serialize(subject: string, data: unknown, maxBytes: number): string | null {
  if (data === undefined) return null;
  const requireSize = (bytes: number): void => {
    if (bytes <= maxBytes) return;
    throw new ServiceError(
      'TOO_LARGE',
      `${subject} exceeds the limit of ${maxBytes} bytes. Store it elsewhere, and use its key`,
    );
  };
  // A lower bound, which stops the conversion of a huge value early.
  let bytes = 0;
  const check = (key: string, value: unknown): unknown => {
    if (value === undefined) return value;
    requireSize((bytes += typeof value === 'string' || Array.isArray(value) ? value.length : 1));
    reject(key, lostByJson(value));
    // A replacer gets each property only after its `toJSON()` has run.
    if (typeof value === 'object' && value !== null) {
      for (const [name, property] of Object.entries(value)) reject(name, lostByToJson(property));
    }
    return value;
  };
  try {
    reject('', lostByToJson(data));
    const json: string | undefined = JSON.stringify(data, check);
    requireSize(Buffer.byteLength(json ?? ''));
    return json ?? null;
  } catch (cause) {
    if (isServiceError(cause)) throw cause;
    const [reason] = describeFailure(cause).split('\n');
    throw new ServiceError(
      'INVALID_ARGUMENT',
      `${subject} cannot be stored as JSON: ${reason}. Use plain data, such as the id of a row`,
      cause,
    );
  }
}

export function parseData(json: string | null): unknown {
  return json === null ? undefined : JSON.parse(json);
}

function reject(key: string, kind: string | undefined): void {
  if (kind !== undefined) throw new TypeError(`${key === '' ? 'it' : `"${key}"`} is ${kind}`);
}

function lostByToJson(value: unknown): string | undefined {
  if (ArrayBuffer.isView(value)) return 'binary data';
  return types.isDate(value) && Number.isNaN(value.getTime()) ? 'an invalid date' : undefined;
}

function lostByJson(value: unknown): string | undefined {
  if (['function', 'symbol', 'bigint'].includes(typeof value)) return `a ${typeof value}`;
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
  if (types.isBoxedPrimitive(value)) return lostByJson(value.valueOf());
  return hasHiddenContent(value)
    ? `an instance of ${value.constructor?.name || tagOf(value)}`
    : undefined;
}

/** The properties of these objects are not their content. */
const CONTAINERS = [Map, Set, Promise, RegExp, Error, Stream];

/** JSON has only an object's enumerable properties. An object without any must have no other way to hold data. */
function hasHiddenContent(value: object): boolean {
  if (CONTAINERS.some((type) => value instanceof type)) return true;
  if (Object.keys(value).length > 0) return false;
  return tagOf(value) !== 'Object' || Symbol.iterator in value || hasGetters(value);
}

function hasGetters(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === null) return false;
  return (
    Object.values(Object.getOwnPropertyDescriptors(value)).some((it) => 'get' in it) ||
    hasGetters(prototype)
  );
}

function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}
