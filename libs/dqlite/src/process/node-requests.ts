/** A minimal client for the few requests that supervision sends to a node (dqlite-protocol.md, "Requests"). */
import { finished, type Duplex } from 'node:stream';
import { addAbortHandler, removeAbortHandler } from '../abort-handlers.js';
import {
  HEADER_BYTES,
  PROTOCOL_VERSION,
  REQUEST_TYPE,
  RESPONSE_TYPE,
  WORD,
} from '../wire/constants.js';

const VOTER = 0n;
const SPARE = 2n;
/** Far more than the member list of any cluster. */
const MAX_BODY_BYTES = 1 << 20;

export interface RaftMember {
  readonly id: bigint;
  readonly address: string;
  readonly isVoter: boolean;
  /** Default `false`. */
  readonly isSpare?: boolean;
}

/** A connection to a node. The signal passed to the constructor is the deadline for all requests. */
export class NodeRequests {
  readonly #stream: Duplex;
  readonly #signal: AbortSignal;

  constructor(stream: Duplex, signal: AbortSignal) {
    this.#stream = stream;
    this.#signal = signal;
    stream.on('error', () => stream.destroy());
    stream.write(word(PROTOCOL_VERSION));
  }

  /** Returns the leader that this node knows. The ID is 0 and the address is empty if it knows none. */
  async leader(): Promise<{ readonly id: bigint; readonly address: string }> {
    const body = await this.#request(REQUEST_TYPE.leader, 0n, RESPONSE_TYPE.server);
    return { id: body.readBigUInt64LE(0), address: textAt(body, WORD).text };
  }

  /** Returns the node's Raft configuration, which is empty if the node has not been added to a cluster yet. */
  async members(): Promise<RaftMember[]> {
    const body = await this.#request(REQUEST_TYPE.cluster, 1n, RESPONSE_TYPE.servers);
    const members: RaftMember[] = [];
    let offset = WORD;
    for (let left = body.readBigUInt64LE(0); left > 0n; left -= 1n) {
      const { text, end } = textAt(body, offset + WORD);
      const id = body.readBigUInt64LE(offset);
      const role = body.readBigUInt64LE(end);
      members.push({ id, address: text, isVoter: role === VOTER, isSpare: role === SPARE });
      offset = end + WORD;
    }
    return members;
  }

  async weight(): Promise<bigint> {
    return (await this.#request(REQUEST_TYPE.describe, 0n, RESPONSE_TYPE.metadata)).readBigUInt64LE(
      WORD,
    );
  }

  /**
   * Transfers leadership to the voter `id`. Takes up to an election timeout.
   *
   * @throws Error if the transfer fails
   */
  async transferLeadership(id: bigint): Promise<void> {
    await this.#request(REQUEST_TYPE.transfer, id, RESPONSE_TYPE.empty);
  }

  close(): void {
    this.#stream.destroy();
  }

  async #request(type: number, argument: bigint, expected: number): Promise<Buffer> {
    const header = Buffer.alloc(HEADER_BYTES);
    header.writeUInt32LE(1, 0);
    header[4] = type;
    this.#stream.write(Buffer.concat([header, word(argument)]));
    const { type: actual, body } = await this.#response();
    if (actual === RESPONSE_TYPE.failure) throw new Error(textAt(body, WORD).text);
    if (actual !== expected)
      throw new Error(`the node sent an unexpected response of type ${actual}`);
    return body;
  }

  #response(): Promise<{ type: number; body: Buffer }> {
    const stream = this.#stream;
    const signal = this.#signal;
    return new Promise((resolve, reject) => {
      let received = Buffer.alloc(0);
      const settle = () => {
        removeAbortHandler(signal, onAbort);
        stopWatching();
        stream.off('data', onData).pause();
      };
      const fail = (error: Error) => {
        settle();
        stream.destroy();
        reject(error);
      };
      const onData = (chunk: Buffer) => {
        received = Buffer.concat([received, chunk]);
        if (received.length < HEADER_BYTES) return;
        const length = received.readUInt32LE(0) * WORD;
        if (length > MAX_BODY_BYTES) fail(new Error("the node's response is too large"));
        if (received.length < HEADER_BYTES + length) return;
        settle();
        resolve({ type: received.readUInt8(4), body: received.subarray(HEADER_BYTES) });
      };
      const onClose = () => fail(new Error('the node closed the connection'));
      const onAbort = () => fail(new Error('the node did not respond in time'));
      addAbortHandler(signal, onAbort);
      // The node may have closed or half-closed the connection since the last response.
      const stopWatching = finished(stream, { writable: false }, onClose);
      stream.on('data', onData);
      if (signal.aborted) onAbort();
      else stream.resume();
    });
  }
}

function word(value: bigint): Buffer {
  const bytes = Buffer.alloc(WORD);
  bytes.writeBigUInt64LE(value);
  return bytes;
}

function textAt(body: Buffer, offset: number): { text: string; end: number } {
  const nul = body.indexOf(0, offset);
  if (nul < 0) throw new Error('the node sent an unterminated string');
  const end = offset + Math.ceil((nul + 1 - offset) / WORD) * WORD;
  return { text: body.toString('utf8', offset, nul), end };
}
