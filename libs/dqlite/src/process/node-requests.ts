/** A minimal client for the few requests that supervision sends to a node (dqlite-protocol.md, "Requests"). */
import { finished, type Duplex } from 'node:stream';
import { addAbortHandler, removeAbortHandler } from '../abort-handlers.js';
import { toError } from '../errors/thrown.js';
import {
  encodeHandshake,
  encodeRequest,
  FrameDecoder,
  type Request,
  type Response,
} from '../wire/index.js';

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
    stream.write(encodeHandshake());
  }

  /** Returns the leader that this node knows. The ID is 0 and the address is empty if it knows none. */
  async leader(): Promise<{ readonly id: bigint; readonly address: string }> {
    const { id, address } = await this.#request({ type: 'leader' }, 'server');
    return { id, address };
  }

  /** Returns the node's Raft configuration, which is empty if the node has not been added to a cluster yet. */
  async members(): Promise<RaftMember[]> {
    const { servers } = await this.#request({ type: 'cluster' }, 'servers');
    return servers.map(({ id, address, role }) => ({
      id,
      address,
      isVoter: role === 'voter',
      isSpare: role === 'spare',
    }));
  }

  async weight(): Promise<bigint> {
    return (await this.#request({ type: 'describe' }, 'metadata')).weight;
  }

  /**
   * Transfers leadership to the voter `id`. Takes up to an election timeout.
   *
   * @throws Error if the transfer fails
   */
  async transferLeadership(id: bigint): Promise<void> {
    await this.#request({ type: 'transfer', id }, 'empty');
  }

  close(): void {
    this.#stream.destroy();
  }

  async #request<T extends Response['type']>(
    request: Request,
    expected: T,
  ): Promise<Extract<Response, { type: T }>> {
    this.#stream.write(encodeRequest(request));
    const response = await this.#response();
    if (response.type === 'failure') throw new Error(response.message);
    if (response.type !== expected)
      throw new Error(`the node sent an unexpected response of type '${response.type}'`);
    return response as Extract<Response, { type: T }>;
  }

  #response(): Promise<Response> {
    const stream = this.#stream;
    const signal = this.#signal;
    return new Promise((resolve, reject) => {
      const decoder = new FrameDecoder({ maxBodyBytes: MAX_BODY_BYTES });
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
        try {
          const [response] = decoder.push(chunk);
          if (response === undefined) return;
          settle();
          resolve(response);
        } catch (error) {
          fail(toError(error));
        }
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
