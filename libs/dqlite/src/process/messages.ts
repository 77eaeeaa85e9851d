/** The messages of the IPC channel between the application and its database process, and their parsers. */
import type { DataHash } from '../native/native-storage.js';
import type { NodeStartOptions, NodeTransport, TlsIdentity, TunnelTrust } from '../node-host.js';
import type { NodeInfo, NodeRole } from '../values.js';
import {
  bigintIn,
  bytesIn,
  fieldsOf,
  listIn,
  numberIn,
  stringIn,
  stringMapIn,
  stringsIn,
} from './parse.js';
import type { SerializedError } from './serialized-error.js';

/** The timing of the child's checks on its parent, in milliseconds. */
export interface ParentWatch {
  readonly intervalMs: number;
  readonly silenceMs: number;
  /** Replaces `silenceMs` while the application is inside a transaction. Defaults to `silenceMs`. */
  readonly transactionSilenceMs?: number;
}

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
}

export type ResourceLimit =
  | { readonly type: 'set-capacity'; readonly bytes: number }
  | { readonly type: 'set-memory'; readonly bytes: number; readonly allocatable: number };

/** Messages from the application. Those with a `request` ID get a response. */
export type ToChild =
  | {
      readonly type: 'start';
      readonly request: number;
      readonly options: NodeStartOptions;
      readonly watch: ParentWatch;
      readonly reservedTables: readonly string[];
      readonly reservedUpdates: readonly string[];
    }
  | { readonly type: 'stop'; readonly request: number }
  | {
      readonly type: 'recover';
      readonly request: number;
      readonly directory: string;
      readonly members: readonly NodeInfo[];
    }
  | { readonly type: 'trust'; readonly request: number; readonly trust: TunnelTrust }
  | { readonly type: 'catch-up'; readonly request: number }
  | { readonly type: 'check-files'; readonly request: number; readonly directory: string }
  | ({ readonly request: number } & ResourceLimit)
  | { readonly type: 'rewrite-files'; readonly request: number }
  | { readonly type: 'expect-marker' | 'hash'; readonly request: number; readonly marker: bigint }
  /** The response is `dialed`, with a socket. */
  | { readonly type: 'dial'; readonly request: number }
  /** The response has the same type. */
  | { readonly type: 'waiting-index'; readonly request: number }
  /** Sent with a socket. */
  | { readonly type: 'accept'; readonly head: Uint8Array }
  | { readonly type: 'pong' };

/**
 * The application writes one of these bytes to the child's standard input when its first transaction begins or its last
 * one ends. An IPC message could arrive too late: after Node.js has sent a socket, it holds further messages until the
 * sender's event loop has read the acknowledgment.
 */
export const TRANSACTION_STATE = { closed: 0, open: 1 } as const;

/** Messages from the database process. */
export type FromChild =
  | ({ readonly type: 'done'; readonly request: number } & Results)
  | { readonly type: 'dialed'; readonly request: number }
  | { readonly type: 'waiting-index'; readonly request: number; readonly index: bigint }
  | ({ readonly type: 'failed'; readonly request: number } & SerializedError)
  | ({ readonly type: 'storage' } & StorageEvent)
  | { readonly type: 'ping' };

/** @throws TypeError if `value` is not a valid message */
export function parseToChild(value: unknown): ToChild {
  const fields = fieldsOf(value, 'message');
  const type = stringIn(fields, 'type');
  switch (type) {
    case 'start':
      return {
        type,
        request: numberIn(fields, 'request'),
        options: parseStartOptions(fields['options']),
        watch: parseWatch(fields['watch']),
        reservedTables: stringsIn(fields, 'reservedTables'),
        reservedUpdates: stringsIn(fields, 'reservedUpdates'),
      };
    case 'stop':
    case 'catch-up':
    case 'rewrite-files':
    case 'dial':
    case 'waiting-index':
      return { type, request: numberIn(fields, 'request') };
    case 'check-files':
      return {
        type,
        request: numberIn(fields, 'request'),
        directory: stringIn(fields, 'directory'),
      };
    case 'set-capacity':
      return { type, request: numberIn(fields, 'request'), bytes: numberIn(fields, 'bytes') };
    case 'set-memory':
      return {
        type,
        request: numberIn(fields, 'request'),
        bytes: numberIn(fields, 'bytes'),
        allocatable: numberIn(fields, 'allocatable'),
      };
    case 'expect-marker':
    case 'hash':
      return { type, request: numberIn(fields, 'request'), marker: bigintIn(fields, 'marker') };
    case 'recover':
      return {
        type,
        request: numberIn(fields, 'request'),
        directory: stringIn(fields, 'directory'),
        members: listIn(fields, 'members', parseMember),
      };
    case 'trust':
      return {
        type,
        request: numberIn(fields, 'request'),
        trust: parseTrust(fields['trust']),
      };
    case 'accept':
      return { type, head: bytesIn(fields, 'head') };
    case 'pong':
      return { type };
    default:
      throw new TypeError(`'${type}' is not a message to the database process`);
  }
}

/** @throws TypeError if `value` is not a valid message */
export function parseFromChild(value: unknown): FromChild {
  const fields = fieldsOf(value, 'message');
  const type = stringIn(fields, 'type');
  switch (type) {
    case 'done':
      return {
        type,
        request: numberIn(fields, 'request'),
        ...(fields['damage'] !== undefined && { damage: stringsIn(fields, 'damage') }),
        ...(fields['hash'] !== undefined && { hash: parseHash(fields['hash']) }),
      };
    case 'dialed':
      return { type, request: numberIn(fields, 'request') };
    case 'waiting-index':
      return { type, request: numberIn(fields, 'request'), index: bigintIn(fields, 'index') };
    case 'failed':
      return {
        type,
        request: numberIn(fields, 'request'),
        code: stringIn(fields, 'code'),
        message: stringIn(fields, 'message'),
        ...(fields['damage'] !== undefined && { damage: stringIn(fields, 'damage') }),
      };
    case 'storage':
      return { type, kind: parseStorageKind(fields['kind']), detail: stringIn(fields, 'detail') };
    case 'ping':
      return { type };
    default:
      throw new TypeError(`'${type}' is not a message from the database process`);
  }
}

function parseHash(value: unknown): DataHash {
  const fields = fieldsOf(value, 'hash');
  return { index: bigintIn(fields, 'index'), value: bigintIn(fields, 'value') };
}

function parseStorageKind(value: unknown): StorageEvent['kind'] {
  const kind = STORAGE_EVENTS.find((known) => known === value);
  if (kind === undefined) throw new TypeError(`'${String(value)}' is not a storage event`);
  return kind;
}

function parseStartOptions(value: unknown): NodeStartOptions {
  const fields = fieldsOf(value, 'options');
  const snapshot = fields['snapshot'];
  return {
    id: bigintIn(fields, 'id'),
    address: stringIn(fields, 'address'),
    directory: stringIn(fields, 'directory'),
    transport: parseTransport(fields['transport']),
    ...(fields['failureDomain'] === undefined
      ? {}
      : { failureDomain: bigintIn(fields, 'failureDomain') }),
    ...(fields['networkLatencyMs'] === undefined
      ? {}
      : { networkLatencyMs: numberIn(fields, 'networkLatencyMs') }),
    ...(snapshot === undefined ? {} : { snapshot: parseSnapshot(snapshot) }),
    ...(fields['reservedBytes'] !== undefined && {
      reservedBytes: numberIn(fields, 'reservedBytes'),
    }),
  };
}

function parseSnapshot(value: unknown): { threshold: number; trailing: number } {
  const fields = fieldsOf(value, 'snapshot');
  return { threshold: numberIn(fields, 'threshold'), trailing: numberIn(fields, 'trailing') };
}

function parseWatch(value: unknown): ParentWatch {
  const fields = fieldsOf(value, 'watch');
  return {
    intervalMs: numberIn(fields, 'intervalMs'),
    silenceMs: numberIn(fields, 'silenceMs'),
    ...(fields['transactionSilenceMs'] !== undefined && {
      transactionSilenceMs: numberIn(fields, 'transactionSilenceMs'),
    }),
  };
}

function parseTransport(value: unknown): NodeTransport {
  const fields = fieldsOf(value, 'transport');
  const kind = stringIn(fields, 'kind');
  switch (kind) {
    case 'tcp':
      return { kind };
    case 'tls':
      return {
        kind,
        identity: parseIdentity(fields['identity']),
        trusted: stringIn(fields, 'trusted'),
      };
    case 'tunnel':
      return { kind, ...parseTrust(fields) };
    default:
      throw new TypeError(`'${kind}' is not a transport`);
  }
}

function parseTrust(value: unknown): TunnelTrust {
  const fields = fieldsOf(value, 'trust');
  return {
    identity: parseIdentity(fields['identity']),
    serving: parseIdentity(fields['serving']),
    trustedServers: stringsIn(fields, 'trustedServers'),
    trustedPeers: stringsIn(fields, 'trustedPeers'),
    ...(fields['blockedAddresses'] !== undefined && {
      blockedAddresses: stringsIn(fields, 'blockedAddresses'),
    }),
    ...(fields['routes'] !== undefined && { routes: stringMapIn(fields, 'routes') }),
  };
}

function parseIdentity(value: unknown): TlsIdentity {
  const fields = fieldsOf(value, 'identity');
  return {
    certificate: stringIn(fields, 'certificate'),
    privateKey: stringIn(fields, 'privateKey'),
  };
}

function parseMember(value: unknown): NodeInfo {
  const fields = fieldsOf(value, 'member');
  return {
    id: bigintIn(fields, 'id'),
    address: stringIn(fields, 'address'),
    role: parseRole(stringIn(fields, 'role')),
  };
}

function parseRole(value: string): NodeRole {
  if (value === 'voter' || value === 'stand-by' || value === 'spare') return value;
  throw new TypeError(`'${value}' is not a role`);
}
