/** The wire format of the bus: one MessagePack array per WebSocket message (protocol.md, "Bus"). */
import { decode, encode } from '@msgpack/msgpack';
import { z } from 'zod';
import { errorMessage } from '../../errors/causes.js';

export const BUS_PATH = '/core/internal/bus';
/** The maximum size of a message's encoded data. */
export const MAX_MESSAGE_BYTES = 4 * 1024 * 1024;
/** A frame adds the topic and a few numbers. */
export const MAX_FRAME_BYTES = MAX_MESSAGE_BYTES + 4 * 1024;
/** The sender reports its position at this interval, in milliseconds. */
export const PING_INTERVAL_MS = 2_000;
/**
 * Either side closes a connection after this many intervals of silence. Counting intervals, not time, keeps a member
 * whose own event loop was blocked from blaming the others.
 */
export const MAX_SILENT_INTERVALS = 5;

const MAX_DEPTH = 64;

const frameSchema = z.union([
  z.tuple([z.literal('message'), z.int(), z.string(), z.instanceof(Uint8Array)]),
  z.tuple([z.literal('position'), z.int(), z.string()]),
]);

/**
 * `['message', number, topic, data]`, or `['position', number, stream]` with the number of the last message that was
 * sent or dropped. A stream is the sequence of messages from one process to one member.
 */
export type Frame =
  | readonly ['message', number, string, Uint8Array]
  | readonly ['position', number, string];

export function encodeFrame(frame: Frame): Uint8Array {
  return exactCopy(encode(frame));
}

/** @throws if the bytes are not a frame */
export function decodeFrame(bytes: Buffer): Frame {
  return frameSchema.parse(decode(bytes));
}

/** @throws TypeError if the data cannot be sent; RangeError if it is too large */
export function encodeData(topic: string, data: unknown): Buffer {
  let bytes: Uint8Array;
  try {
    bytes = encode(toPlainData(data, 0), { ignoreUndefined: true });
  } catch (cause) {
    throw new TypeError(
      `The message "${topic}" cannot be sent: ${errorMessage(cause)}. Send JSON values, dates and buffers`,
      { cause },
    );
  }
  if (bytes.length <= MAX_MESSAGE_BYTES) return exactCopy(bytes);
  throw new RangeError(
    `The message "${topic}" has ${bytes.length} bytes, but the limit is ${MAX_MESSAGE_BYTES}. Store the data, and send its key`,
  );
}

/** Binary values become buffers. */
export function decodeData(bytes: Uint8Array): unknown {
  return decode(Buffer.from(bytes));
}

/** The encoder returns a view of a larger buffer, which a queue would retain. */
function exactCopy(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes);
}

/** Applies `toJSON()`, and rejects the values that MessagePack would silently turn into `{}` or fail to decode. */
function toPlainData(value: unknown, depth: number): unknown {
  if (typeof value === 'function' || typeof value === 'symbol' || typeof value === 'bigint') {
    throw new TypeError(`it contains a ${typeof value}`);
  }
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Date || ArrayBuffer.isView(value)) return value;
  if (value instanceof ArrayBuffer) return new Uint8Array(value);
  if (depth > MAX_DEPTH) throw new TypeError('it is circular or nested too deeply');
  if ('toJSON' in value && typeof value.toJSON === 'function') {
    return toPlainData(value.toJSON(), depth + 1);
  }
  if (Array.isArray(value)) return value.map((item) => toPlainData(item, depth + 1));
  if (value instanceof Map || value instanceof Set || value instanceof Promise) {
    throw new TypeError(`it contains a ${value.constructor.name}`);
  }
  if (Object.hasOwn(value, '__proto__')) throw new TypeError('it contains the key __proto__');
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, toPlainData(item, depth + 1)]),
  );
}
