/** The messages of the IPC channel between the application and its database process, and their parsers. */
import {
  DQLITE_ERRORS,
  type DqliteErrorCode,
  errorMessage,
  isDqliteError,
} from '../errors/index.js';
import { damageOf } from '../native/damage.js';
import type { DataHash } from '../native/native-storage.js';
import type { NodeStartOptions, NodeTransport, TlsIdentity, TunnelTrust } from '../node-host.js';
import type { NodeInfo } from '../values.js';
import { ROLES } from '../wire/constants.js';
import {
  bigint,
  bytes,
  list,
  number,
  object,
  oneOf,
  optional,
  string,
  stringMap,
  union,
  type Parser,
} from './parse.js';

/** The timing of the child's checks on its parent, in milliseconds. */
export interface ParentWatch {
  readonly intervalMs: number;
  readonly silenceMs: number;
  /** Replaces `silenceMs` while the application is inside a transaction. Defaults to `silenceMs`. */
  readonly transactionSilenceMs?: number;
}

const BRAND = Symbol.for('@microcluster/dqlite/error');
const STORAGE_EVENTS = ['working', 'hung', 'failed', 'replaced'] as const;

/** A write has completed in time, does not complete, or has failed; or the node has replaced a damaged file. */
export interface StorageEvent {
  readonly kind: (typeof STORAGE_EVENTS)[number];
  readonly detail: string;
}

/** What the response `done` carries, depending on the request. */
export interface Results {
  readonly damage?: readonly string[];
  readonly hash?: DataHash | undefined;
  readonly index?: bigint;
}

/**
 * The application writes one of these bytes to the child's standard input when its first transaction begins or its last
 * one ends. An IPC message could arrive too late: after Node.js has sent a socket, it holds further messages until the
 * sender's event loop has read the acknowledgment.
 */
export const TRANSACTION_STATE = { closed: 0, open: 1 } as const;

/** An error as plain values, so that it keeps its code. */
interface SerializedError {
  readonly code: string;
  readonly message: string;
  readonly damage?: string;
}

/** Messages from the database process. */
export type FromChild =
  | ({ readonly type: 'done'; readonly request: number } & Results)
  | ({ readonly type: 'failed'; readonly request: number } & SerializedError)
  | ({ readonly type: 'storage' } & StorageEvent)
  | { readonly type: 'ping' };

const request = number;
const identity = object<TlsIdentity>({ certificate: string, privateKey: string });

const trustFields = {
  identity,
  serving: identity,
  trustedServers: list(string),
  trustedPeers: list(string),
  blockedAddresses: optional(list(string)),
  routes: optional(stringMap),
};

const startOptions = object<NodeStartOptions>({
  id: bigint,
  address: string,
  directory: string,
  transport: union<NodeTransport, 'kind'>('kind', {
    tcp: {},
    tls: { identity, trusted: string },
    tunnel: trustFields,
  }),
  failureDomain: optional(bigint),
  networkLatencyMs: optional(number),
  snapshot: optional(
    object<{ threshold: number; trailing: number }>({ threshold: number, trailing: number }),
  ),
  reservedBytes: optional(number),
});

/** The fields of each request. The field `request` is its ID, which the response repeats. */
const REQUESTS = {
  start: {
    request,
    options: startOptions,
    watch: object<ParentWatch>({
      intervalMs: number,
      silenceMs: number,
      transactionSilenceMs: optional(number),
    }),
    reservedTables: list(string),
    reservedUpdates: list(string),
  },
  stop: { request },
  recover: {
    request,
    directory: string,
    members: list(object<NodeInfo>({ id: bigint, address: string, role: oneOf(ROLES) })),
  },
  trust: { request, trust: object<TunnelTrust>(trustFields) },
  'catch-up': { request },
  'check-files': { request, directory: string },
  'set-capacity': { request, bytes: number },
  'set-memory': { request, bytes: number, allocatable: number },
  'rewrite-files': { request },
  'expect-marker': { request, marker: bigint },
  hash: { request, marker: bigint },
  /** The response comes with a socket. */
  dial: { request },
  'waiting-index': { request },
};

type Requests = typeof REQUESTS;
type Parsed<Parse> = Parse extends Parser<infer Value> ? Readonly<Value> : never;

/** A request that has no ID yet. */
export type ChildRequest = {
  [Type in keyof Requests]: { readonly type: Type } & {
    readonly [Name in Exclude<keyof Requests[Type], 'request'>]: Parsed<Requests[Type][Name]>;
  };
}[keyof Requests];

/** Messages from the application. Those with a `request` ID get a response. */
export type ToChild =
  | (ChildRequest & { readonly request: number })
  /** Sent with a socket. */
  | { readonly type: 'accept'; readonly head: Uint8Array }
  | { readonly type: 'pong' };

export const parseToChild = union<ToChild>('type', {
  ...REQUESTS,
  accept: { head: bytes },
  pong: {},
});

export const parseFromChild = union<FromChild>('type', {
  done: {
    request,
    damage: optional(list(string)),
    hash: optional(object<DataHash>({ index: bigint, value: bigint })),
    index: optional(bigint),
  },
  failed: { request, code: string, message: string, damage: optional(string) },
  storage: { kind: oneOf(STORAGE_EVENTS), detail: string },
  ping: {},
});

/** Converts an error to plain values. An error from outside this package gets the code `NODE_START_FAILED`. */
export function serializeError(error: unknown): SerializedError {
  const message = errorMessage(error);
  const code = isDqliteError(error) ? error.code : 'NODE_START_FAILED';
  const damage = damageOf(error);
  return { code, message, ...(damage !== undefined && { damage }) };
}

/** Restores the result of {@link serializeError} to an error that `isDqliteError` recognizes. */
export function deserializeError({ code, message, damage }: SerializedError): Error {
  const known: DqliteErrorCode = isKnown(code) ? code : 'NODE_START_FAILED';
  const { retry, outcome } = DQLITE_ERRORS[known];
  const properties = { name: 'DqliteError', code: known, retry, outcome, [BRAND]: true };
  return Object.assign(new Error(message), properties, damage !== undefined && { damage });
}

function isKnown(code: string): code is DqliteErrorCode {
  return Object.hasOwn(DQLITE_ERRORS, code);
}
