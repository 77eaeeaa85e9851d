/** Forwards requests with `?target=` to the named member (protocol.md, "Forwarding"). */
import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { Peers } from '../cluster/peers/peers.js';
import type { CoreTables } from '../cluster/records/core-tables.js';
import { errorMessage } from '../errors/causes.js';
import { isClientError } from '../errors/client-error.js';
import { badRequest, MicroclusterError } from '../errors/microcluster-error.js';
import type { EndpointMethod } from '../http/core-router/core-route.js';
import { Address } from '../protocol/address.js';
import type { MemberIdentity } from '../state/member-identity.js';
import { forwardedHeaders } from './forwarded-headers.js';

const METHODS: readonly EndpointMethod[] = ['GET', 'PUT', 'POST', 'DELETE', 'PATCH'];

/** An incoming request to forward. */
export interface TargetedRequest {
  readonly method: string;
  /** The percent-encoded path, without the query. */
  readonly path: string;
  /** The whole query string, including `target`, without the `?`. */
  readonly query: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
}

export interface TargetProxyDeps {
  readonly identity: Pick<MemberIdentity, 'name'>;
  readonly coreTables: Pick<CoreTables, 'read'>;
  readonly peers: Pick<Peers, 'with' | 'connect'>;
  /** Called before this member acknowledges a request that may have written on the target. */
  readonly onForwardedWrite?: () => void;
}

/** Forwards requests with this member's identity, so only trusted callers may use it. */
export class TargetProxy {
  constructor(private readonly deps: TargetProxyDeps) {}

  /**
   * Forwards `request` to the member named `target`.
   *
   * @returns the metadata of the response, or `undefined` if this member is the target
   * @throws MicroclusterError 400 for an unknown name, or with the status and message of the target's error response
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
      if (method !== 'GET') this.deps.onForwardedWrite?.();
      return { metadata };
    } catch (cause) {
      throw forwardingError(target, cause);
    }
  }

  /**
   * Forwards a WebSocket handshake to the member named `target`.
   *
   * @returns the connection, with the target's response still unread, or `undefined` if this member is the target
   * @throws MicroclusterError 400 for an unknown name, or 500 if the member is unreachable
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
    const { coreTables } = this.deps;
    const lookup = `Failed to get cluster member for request target name "${target}"`;
    let row;
    try {
      row = await coreTables.read(({ members }) => members.byName(target));
    } catch (cause) {
      const reason = errorMessage(cause);
      throw badRequest(`${lookup}: ${reason}`, { cause });
    }
    if (row === undefined) {
      throw badRequest(`${lookup}: CoreClusterMember not found`);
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
