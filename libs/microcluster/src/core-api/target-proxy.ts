/** Passes requests with `?target=` on to the member they are for (protocol.md, "Forwarding"). */
import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { Peers } from '../cluster/peers/peers.js';
import type { ClusterRecords } from '../cluster/records/cluster-records.js';
import { errorMessage } from '../errors/causes.js';
import { isClientError } from '../errors/client-error.js';
import { MicroclusterError } from '../errors/microcluster-error.js';
import type { EndpointMethod } from '../http/core-routes/core-route.js';
import { Address } from '../protocol/address.js';
import type { MemberIdentity } from '../state/member-identity.js';
import { forwardedHeaders } from './forwarded-headers.js';

const METHODS: readonly EndpointMethod[] = ['GET', 'PUT', 'POST', 'DELETE', 'PATCH'];

/** A request as it came in. */
export interface TargetedRequest {
  readonly method: string;
  /** Percent-encoded path, without query. */
  readonly path: string;
  /** The whole query, `target` included, without the `?`. */
  readonly query: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  /** Aborts when the client goes away. */
  readonly signal: AbortSignal;
}

export interface TargetProxyDeps {
  readonly identity: Pick<MemberIdentity, 'name'>;
  readonly records: Pick<ClusterRecords, 'read'>;
  readonly peers: Pick<Peers, 'with' | 'connect'>;
}

/** Sends requests to other members under this member's identity; so only trusted callers may use it. */
export class TargetProxy {
  constructor(private readonly deps: TargetProxyDeps) {}

  /**
   * Sends `request` to the member called `target`.
   *
   * @returns the metadata of the answer; `undefined` when the request is for this member
   * @throws MicroclusterError 400 for an unknown name, else with the status and text of the peer's answer
   */
  async forward(
    target: string,
    request: TargetedRequest,
  ): Promise<{ readonly metadata: unknown } | undefined> {
    const { identity, peers } = this.deps;
    if (target === '' || target === identity.name) return undefined;
    const method = METHODS.find((known) => known === request.method);
    if (method === undefined) return undefined;
    const address = await this.addressOf(target);
    try {
      const metadata = await peers.with(address, (client) =>
        client.request(method, `${request.path}?${request.query}`, {
          headers: forwardedHeaders(request.headers),
          signal: request.signal,
          ...(request.body.length === 0 ? {} : { body: request.body }),
        }),
      );
      return { metadata };
    } catch (cause) {
      throw forwardingError(target, cause);
    }
  }

  /**
   * Asks the member called `target` for a WebSocket.
   *
   * @returns the connection, on which its answer comes next; `undefined` when the request is for this member
   * @throws MicroclusterError 400 for an unknown name, 500 when the member cannot be reached
   */
  async forwardWebSocket(
    target: string,
    { path, query, headers, signal }: Omit<TargetedRequest, 'method' | 'body'>,
  ): Promise<Socket | undefined> {
    if (target === '' || target === this.deps.identity.name) return undefined;
    const address = await this.addressOf(target);
    try {
      const connection = await this.deps.peers.connect(address, signal);
      const sent = {
        ...forwardedHeaders(headers),
        host: Address.parse(address).toHostHeader(),
        connection: 'Upgrade',
        upgrade: 'websocket',
      };
      const lines = Object.entries(sent).map(([name, value]) => `${name}: ${value}\r\n`);
      connection.write(`GET ${path}?${query} HTTP/1.1\r\n${lines.join('')}\r\n`, 'latin1');
      return connection;
    } catch (cause) {
      throw forwardingError(target, cause);
    }
  }

  private async addressOf(target: string): Promise<string> {
    const { records } = this.deps;
    const lookup = `Failed to get cluster member for request target name "${target}"`;
    let row;
    try {
      row = await records.read(({ members }) => members.byName(target));
    } catch (cause) {
      const reason = errorMessage(cause);
      throw new MicroclusterError('BAD_REQUEST', { reason: `${lookup}: ${reason}` }, { cause });
    }
    if (row === undefined) {
      throw new MicroclusterError('BAD_REQUEST', {
        reason: `${lookup}: CoreClusterMember not found`,
      });
    }
    return row.address;
  }
}

function forwardingError(target: string, cause: unknown): MicroclusterError {
  const reason = errorMessage(cause);
  return new MicroclusterError(
    'FAILED',
    { reason: `Failed to send request to target "${target}": ${reason}` },
    { cause, status: isClientError(cause, 'REPLIED') ? cause.status : 500 },
  );
}
