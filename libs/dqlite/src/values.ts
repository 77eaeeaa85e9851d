/** The basic types that the whole package shares: SQL values, nodes, roles and byte streams. */
import type { Duplex } from 'node:stream';

/**
 * A value in a row. Integers beyond 2^53 arrive as `bigint`, blobs as `Buffer`, columns declared
 * BOOLEAN as `boolean`, and columns declared DATE, DATETIME or TIMESTAMP as `Date` (dqlite-protocol.md, "Values").
 */
export type SqlValue = null | number | bigint | string | boolean | Date | Buffer;

/** A TEXT value as raw UTF-8 bytes, for code that copies it without decoding it. */
export class StoredText {
  constructor(readonly bytes: Uint8Array) {}

  toString(): string {
    return Buffer.from(this.bytes.buffer, this.bytes.byteOffset, this.bytes.byteLength).toString();
  }
}

/** A number that is bound as REAL even if it is whole. A whole `number` is bound as INTEGER. */
export class StoredReal {
  constructor(readonly value: number) {}
}

/** A value bound to a parameter. `Date` is sent as text in UTC, and `boolean` as 0 or 1. `undefined` is rejected. */
export type SqlParameter =
  | null
  | number
  | bigint
  | string
  | boolean
  | Date
  | Uint8Array
  | StoredText
  | StoredReal;

/** A statement with the values of its parameters. */
export interface SqlStatement {
  readonly sql: string;
  readonly parameters: readonly SqlParameter[];
}

/** Whether the value is a date or a byte array, which its owner can change in place. */
export function isMutableParameter(value: unknown): value is Date | Uint8Array | ArrayBuffer {
  return value instanceof Date || value instanceof Uint8Array || value instanceof ArrayBuffer;
}

/** The byte arrays that no caller has. A statement passes several layers, of which only the first copies its bytes. */
const copies = new WeakSet<object>();

/** Copies a date or a byte array, because the caller may change it while its statement waits. Returns any other value. */
export function copyParameter<T>(value: T): T;
export function copyParameter(value: unknown): unknown {
  if (typeof value !== 'object' || !isMutableParameter(value) || copies.has(value)) return value;
  if (value instanceof Date) return new Date(value);
  if (value instanceof ArrayBuffer) return value.slice(0);
  const copy = Buffer.isBuffer(value) ? Buffer.from(value) : new Uint8Array(value);
  copies.add(copy);
  return copy;
}

/** Copies the parameters of a statement that may have to wait. */
export function copyParameters<T>(parameters: readonly T[]): T[] {
  return [...parameters].map((value) => copyParameter(value));
}

/**
 * A node's role in the Raft configuration. A voter votes and replicates the log, a stand-by only replicates it, and a
 * spare does neither (dqlite-protocol.md, "Requests").
 */
export type NodeRole = 'voter' | 'stand-by' | 'spare';

/** A node in the Raft configuration. */
export interface NodeInfo {
  /** 64-bit identifier; exceeds 2^53. */
  readonly id: bigint;
  /** `ip:port`, compared textually by Raft. */
  readonly address: string;
  readonly role: NodeRole;
}

/**
 * Opens a byte stream to the dqlite engine of the node at `address`, ready for the protocol handshake.
 * Rejects when `signal` aborts; the caller owns the stream.
 */
export type Dial = (address: string, signal: AbortSignal) => Promise<Duplex>;
