/** Converts a job's data to JSON, and rejects values that JSON would silently change into something else. */
import { describeFailure, ServiceError } from '../common/service-error.js';

/**
 * @returns `null` for `undefined`
 * @throws ServiceError `INVALID_ARGUMENT` or `TOO_LARGE`
 */
export function serializeData(name: string, data: unknown, maxBytes: number): string | null {
  if (data === undefined) return null;
  let json: string;
  try {
    json = JSON.stringify(data, rejectLossyValue);
  } catch (cause) {
    const [reason] = describeFailure(cause).split('\n');
    throw new ServiceError(
      'INVALID_ARGUMENT',
      `The data of the job "${name}" cannot be stored as JSON: ${reason}. Pass plain data, such as the id of a row`,
      cause,
    );
  }
  const bytes = Buffer.byteLength(json);
  if (bytes <= maxBytes) return json;
  throw new ServiceError(
    'TOO_LARGE',
    `The data of the job "${name}" has ${bytes} bytes, but the limit is ${maxBytes}. Store the data, and pass its key`,
  );
}

export function parseData(json: string | null): unknown {
  return json === null ? undefined : JSON.parse(json);
}

const LOSSY_CLASSES = [Map, Set, Promise, RegExp, Error, ArrayBuffer];

function rejectLossyValue(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // `value` is the result of `toJSON()`, which turns a buffer into an array of numbers.
  const kind = ArrayBuffer.isView(this[key]) ? 'binary data' : lossyKind(value);
  if (kind === undefined) return value;
  throw new TypeError(`${key === '' ? 'it' : `"${key}"`} is ${kind}`);
}

function lossyKind(value: unknown): string | undefined {
  if (['function', 'symbol', 'bigint'].includes(typeof value)) return `a ${typeof value}`;
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  const type = LOSSY_CLASSES.find((candidate) => value instanceof candidate);
  return type && `an instance of ${type.name}`;
}
