/** Numbers of the dqlite wire protocol (dqlite-protocol.md, "Messages"). */
import type { NodeRole } from '../values.js';

/** Sent once, as the first word of a connection. */
export const PROTOCOL_VERSION = 1n;

/** The size of a word in bytes. All message sizes are multiples of it. */
export const WORD = 8;

/** Bytes of the header in front of each message. */
export const HEADER_BYTES = 8;

/** Type byte of each request. HEARTBEAT (2) and CONNECT (11) are never sent by a client. */
export const REQUEST_TYPE = {
  leader: 0,
  client: 1,
  open: 3,
  prepare: 4,
  exec: 5,
  query: 6,
  finalize: 7,
  'exec-sql': 8,
  'query-sql': 9,
  interrupt: 10,
  add: 12,
  assign: 13,
  remove: 14,
  dump: 15,
  cluster: 16,
  transfer: 17,
  describe: 18,
  weight: 19,
} as const;

/** What the pinned engine reports in the upper 32 bits of the row count in its response to BEGIN. */
export const BEGIN_FLAG = { shared: 1, provisional: 2, waited: 4 } as const;

/** In the ID of a `client` request, it asks the pinned engine to give priority to the connection's statements. */
export const PRIORITY_BIT = 1n << 63n;

/** Marks a request as one of the pinned engine's requests for local reads. It is one word long. */
export const LOCAL_MARKER = 'mc-local';

/** What the pinned engine reports in the last field of a response's header. */
export const POSITION_FLAG = { present: 1, leader: 2, identity: 4, committed: 8 } as const;

/** The size of the position, including the identity, at the end of a response that has the flag `present`. */
export const POSITION_BYTES = 5 * WORD;

/** Type byte of each response. */
export const RESPONSE_TYPE = {
  failure: 0,
  server: 1,
  welcome: 2,
  servers: 3,
  database: 4,
  statement: 5,
  result: 6,
  rows: 7,
  empty: 8,
  files: 9,
  metadata: 10,
} as const;

/** Type codes of values in tuples (dqlite-protocol.md, "Values"). */
export const VALUE_TYPE = {
  integer: 1,
  float: 2,
  text: 3,
  blob: 4,
  null: 5,
  unixTime: 9,
  iso8601: 10,
  boolean: 11,
} as const;

/** The last word of a result part says whether more parts follow. Its two 32-bit halves are equal. */
export const ROWS_DONE_HALF = 0xffffffff;
export const ROWS_MORE_HALF = 0xeeeeeeee;

/** Roles by their number on the wire and in a node's files. */
export const ROLES: readonly NodeRole[] = ['voter', 'stand-by', 'spare'];
