/** Forwards requests with `?target=` to the named member (protocol.md, "Forwarding"). */
import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import { finished } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { HttpMethod, RawReply as ClientReply } from '../client/exchange.js';
import type { MicroclusterClient } from '../client/microcluster-client.js';
import { parseErrorEnvelope } from '../client/read-envelope.js';
import type { Peers } from '../cluster/peers/peers.js';
import type { CoreTables } from '../cluster/records/core-tables.js';
import { errorMessage } from '../errors/causes.js';
import { badRequest, MicroclusterError } from '../errors/microcluster-error.js';
import { RawReply } from '../http/core-router/core-route.js';
import { Address } from '../protocol/address.js';
import { errorEnvelope } from '../protocol/envelope.js';
import type { MemberIdentity } from '../state/member-identity.js';
import { endToEndHeaders, forwardedHeaders } from './forwarded-headers.js';

/** A larger error response is passed on without the name of its target. */
const MAX_ERROR_BYTES = 1024 * 1024;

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
  readonly peers: Pick<Peers, 'client' | 'connect'>;
  /** Called before this member acknowledges a request that may have written on the target. */
  readonly onForwardedWrite?: () => void;
}

/** Forwards requests with this member's identity, so only trusted callers may use it. */
export class TargetProxy {
  constructor(private readonly deps: TargetProxyDeps) {}

  get ownName(): string {
    return this.deps.identity.name;
  }

  /**
   * Forwards `request` to the member named `target`, and waits for as long as the caller does and the target is alive.
   *
   * @returns the target's response, whose body the caller must send or destroy, or `undefined` if this member is the
   * target
   * @throws MicroclusterError 400 for an unknown name, or 500 if the target does not respond
   */
  async forward(target: string, request: TargetedRequest): Promise<RawReply | undefined> {
    if (target === '' || target === this.ownName) return undefined;
    const { method, path, query, headers, body, signal } = request;
    const address = await this.addressOf(target);
    let client: MicroclusterClient | undefined;
    try {
      client = this.deps.peers.client(address);
      // The client sends any method, and an application's route can have one that the Core API lacks, such as HEAD.
      const reply = await client.raw(method as HttpMethod, `${path}?${query}`, {
        headers: forwardedHeaders(headers),
        signal,
        timeoutMs: 0,
        ...(body.length > 0 && { body }),
      });
      finished(reply.body, () => void client?.close());
      if (method !== 'GET') this.deps.onForwardedWrite?.();
      return await relayed(target, reply);
    } catch (cause) {
      await client?.close();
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
    if (target === '' || target === this.ownName) return undefined;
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
      row = await coreTables.read(({ members }) => members.byName(target), {
        consistency: 'leader',
      });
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

/** The protocol adds the name of the target to the message of an error envelope. Any other body stays unread. */
async function relayed(target: string, { status, headers, body }: ClientReply): Promise<RawReply> {
  const kept = endToEndHeaders(headers);
  if (status < 400 || !(Number(headers['content-length']) <= MAX_ERROR_BYTES)) {
    return new RawReply(status, body, kept);
  }
  const bytes = await buffer(body);
  const envelope = parseErrorEnvelope(bytes.toString('utf8'));
  if (envelope === undefined) return new RawReply(status, bytes, kept);
  const text = failureText(target, envelope.error);
  return new RawReply(status, errorEnvelope(status, text, envelope.metadata), kept);
}

function forwardingError(target: string, cause: unknown): MicroclusterError {
  const reason = failureText(target, errorMessage(cause));
  return new MicroclusterError('FAILED', { reason }, { cause, status: 500 });
}

function failureText(target: string, reason: string): string {
  return `Failed to send request to target "${target}": ${reason}`;
}
