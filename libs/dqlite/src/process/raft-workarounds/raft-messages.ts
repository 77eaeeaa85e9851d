/** Encodes, in libraft's format, the Raft messages that this process synthesizes. */
import { PROTOCOL_VERSION, WORD } from '../../wire/constants.js';
import { CONNECT_REQUEST } from '../peers/connection-kind.js';

const APPEND_ENTRIES = 1n;
const APPEND_ENTRIES_RESULT = 2n;
const REQUEST_VOTE = 3n;
const REQUEST_VOTE_RESULT = 4n;
const TIMEOUT_NOW = 6n;
/** The pre-vote flags of a request and of a response. */
const PRE_VOTE = 2n;
const PRE_VOTE_RESULT = 1n;
/** In an AppendEntries response, this field follows the type, size, term and rejected index. */
const LAST_LOG_INDEX_OFFSET = 4 * WORD;

/** A node's identity in the Raft configuration. */
export interface RaftPeer {
  readonly id: bigint;
  readonly address: string;
}

/** The first bytes of a Raft connection (dqlite-protocol.md, "Connections"). */
export function preamble({ id, address }: RaftPeer): Buffer {
  const text = Buffer.alloc(Math.ceil((Buffer.byteLength(address) + 1) / WORD) * WORD);
  text.write(address);
  const header = Buffer.alloc(WORD);
  header.writeUInt32LE(1 + text.length / WORD, 0);
  header[4] = CONNECT_REQUEST;
  return Buffer.concat([words(PROTOCOL_VERSION), header, words(id), text]);
}

/** A pre-vote request for term 0. Every node rejects it without changing its state. */
export function stalePreVoteRequest({ id }: RaftPeer): Buffer {
  const [term, lastIndex, lastTerm] = [0n, 0n, 0n];
  return message(REQUEST_VOTE, term, id, lastIndex, lastTerm, PRE_VOTE);
}

/**
 * An empty AppendEntries request from the leader of `term`, for a follower that has `entry`.
 *
 * @param entryTerm - the term of that entry
 */
export function heartbeat(term: bigint, entry: bigint, entryTerm: bigint): Buffer {
  const [committed, entries, unused] = [0n, 0n, 0n];
  return message(APPEND_ENTRIES, term, entry, entryTerm, committed, entries, unused);
}

/** Whether a message is the response to an AppendEntries request. */
export function isAppendResponse(message: Buffer): boolean {
  return message.readBigUInt64LE(0) === APPEND_ENTRIES_RESULT;
}

/**
 * A copy of a follower's response that reports no stored entry. The real index can include stale entries of a former
 * leader, and the current leader would count those as copies of its own.
 */
export function withoutProgress(response: Buffer): Buffer {
  const copy = Buffer.from(response);
  copy.writeBigUInt64LE(0n, LAST_LOG_INDEX_OFFSET);
  return copy;
}

/** A response that grants a vote or a pre-vote in `term`. */
export function grantedVote(term: bigint, isPreVote: boolean): Buffer {
  return message(REQUEST_VOTE_RESULT, term, 1n, isPreVote ? PRE_VOTE_RESULT : 0n);
}

/** Makes a follower start an election now. The follower obeys only its leader, and only if `last` is its last entry. */
export function timeoutNow(
  term: bigint,
  last: { readonly index: bigint; readonly term: bigint },
): Buffer {
  return message(TIMEOUT_NOW, term, last.index, last.term);
}

function message(type: bigint, ...fields: readonly bigint[]): Buffer {
  return words(type, BigInt(fields.length * WORD), ...fields);
}

function words(...values: readonly bigint[]): Buffer {
  const bytes = Buffer.alloc(values.length * WORD);
  for (const [at, value] of values.entries()) bytes.writeBigUInt64LE(value, at * WORD);
  return bytes;
}
