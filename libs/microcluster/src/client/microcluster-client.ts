/**
 * A typed client for the Core API (protocol.md, "Endpoints"). The HTTP client and the schemas are loaded on first use.
 */
import type { WebSocket } from 'undici';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { errorMessage } from '../errors/causes.js';
import { MicroclusterClientError } from '../errors/client-error.js';
import type { StreamedEvent } from '../protocol/cluster-events.js';
import type { TrustedMember } from '../state/trust/trusted-member.js';
import { endpointOf, type ClientTarget } from './client-target.js';
import type { Endpoint } from './endpoint.js';
import { EVENTS_PATH, followEvents, type FollowEventsOptions } from './event-stream.js';
import {
  DEFAULT_TIMEOUT_MS,
  perform,
  performRaw,
  urlOf,
  type Exchange,
  type HttpMethod,
  type RawReply,
  type RequestOptions,
} from './exchange.js';
import type { KeepAliveConnection } from './http-connection.js';
import { isMissingRoute } from './missing-route.js';
import { otherPathOf } from './moved-paths.js';
import { readEnvelope } from './read-envelope.js';
import { timeoutQuery } from './timeout-query.js';
import { openWebSocket, type WebSocketOptions } from './web-socket.js';
import { wireFormat, type SchemaName, type WireValue } from './wire-format.js';
import type * as types from '../protocol/schemas.js';

/** The target of a client and its default timeout. */
export type MicroclusterClientOptions = ClientTarget & {
  /** The default timeout of a request, in milliseconds. 0 disables it. Default 30,000. */
  readonly timeoutMs?: number;
};

/** The hooks that one member can run on another, with their request bodies (protocol.md, "Hooks"). */
export interface RemoteHooks {
  readonly 'pre-remove': types.RemoveMemberHook;
  readonly 'post-remove': types.RemoveMemberHook;
  readonly 'on-new-member': types.NewMemberHook;
  readonly 'on-daemon-config-update': types.DaemonConfig;
}

/** Options for changing a member's configuration. */
export interface RestartOptions extends RequestOptions {
  /** Applies the new failure domain before the call resolves, which may restart the database. Default `false` */
  readonly restart?: boolean;
}

/** Request options with a body. */
export interface BodyOptions extends RequestOptions {
  /** A value to send as JSON (a `bigint` becomes an integer), or bytes or a `Readable` of bytes to send unchanged. */
  readonly body?: unknown;
}

/** How a client between members connects. */
export interface Transport {
  readonly endpoint?: Endpoint;
  /** Carries reads and heartbeats, which are retried if the peer had closed the connection. */
  readonly keepAlive: KeepAliveConnection | undefined;
  /** Called when a request begins. The result aborts that request. `closed` aborts when the client is closed. */
  readonly signalFor?:
    | ((request: BeginningRequest, closed: AbortSignal) => AbortSignal | undefined)
    | undefined;
}

/** What a transport learns about a request. A timeout of 0 means none. */
export interface BeginningRequest {
  readonly method: HttpMethod;
  readonly path: string;
  readonly timeoutMs: number;
}

let setTransport: (client: MicroclusterClient, transport: Transport) => void;

/** Replaces the transport of `client`, and returns the client. */
export function withTransport(
  client: MicroclusterClient,
  transport: Transport,
): MicroclusterClient {
  setTransport(client, transport);
  return client;
}

/**
 * A client for one daemon: the local one through its control socket, a member through its Core API port, or a
 * management server with an API token. Each call opens and closes a dedicated connection. A failed call
 * rejects with a `MicroclusterClientError` and is never retried.
 */
export class MicroclusterClient {
  #endpoint: Endpoint;
  readonly #timeoutMs: number;
  readonly #closing = new AbortController();
  #keepAlive: KeepAliveConnection | undefined;
  #signalFor: Transport['signalFor'];

  static {
    setTransport = (client, { endpoint = client.#endpoint, keepAlive, signalFor }) => {
      client.#endpoint = endpoint;
      client.#keepAlive = keepAlive;
      client.#signalFor = signalFor;
    };
  }

  /** @throws InvalidValueError if the address or a certificate is invalid */
  constructor(options: MicroclusterClientOptions) {
    this.#endpoint = endpointOf(options);
    this.#timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
  }

  /** Aborts calls in progress. Later calls reject with `ABORTED`. Idempotent. */
  async close(): Promise<void> {
    const text = `The client of ${this.#endpoint.label} is closed`;
    this.#closing.abort(MicroclusterClientError.local('ABORTED', text));
  }

  /**
   * Sends a request to an endpoint that responds with an envelope, and resolves with the `metadata`. If the endpoint
   * has moved between releases, it tries both paths.
   */
  async request(method: HttpMethod, path: string, options: BodyOptions = {}): Promise<unknown> {
    const other = otherPathOf(path);
    return this.#requestEnvelope(method, path, options).catch((error: unknown) => {
      if (other === undefined || !isMissingRoute(error)) throw error;
      return this.#requestEnvelope(method, other, options);
    });
  }

  async #requestEnvelope(method: HttpMethod, path: string, options: BodyOptions): Promise<unknown> {
    const exchange = this.#exchange(method, path, options);
    const url = urlOf(this.#endpoint, exchange);
    const reply = await perform(this.#endpoint, exchange, this.#keepAlive);
    return reply.isConsumed === true ? undefined : readEnvelope(reply, url);
  }

  /**
   * Sends a request and resolves with the raw response, whatever its status. The timeout ends when the headers arrive.
   * You must read the body to its end or destroy it.
   */
  async raw(method: HttpMethod, path: string, options: BodyOptions = {}): Promise<RawReply> {
    return performRaw(this.#endpoint, this.#exchange(method, path, options), this.#keepAlive);
  }

  /**
   * Opens a WebSocket at `path` over the same transport as requests: the control socket, or mutual TLS with the pinned
   * certificate. The timeout ends when the WebSocket is open. `signal` and {@link close} disconnect it.
   *
   * @returns an open `WebSocket` with the browser interface
   * @throws MicroclusterClientError with the daemon's status and message if it rejects the upgrade
   */
  async webSocket(path: string, options: WebSocketOptions = {}): Promise<WebSocket> {
    return openWebSocket(this.#endpoint, this.#exchange('GET', path, options), options.protocols);
  }

  /**
   * `GET /core/1.0/events`: yields cluster events from now on, or after `lastEventId`. The iteration ends when the
   * daemon shuts down or closes the listener. To stop earlier, leave the loop or abort the signal.
   *
   * @example
   * for await (const event of client.events()) console.log(event.time, event.type);
   * @throws MicroclusterClientError during iteration, if the daemon rejects the request or the stream is interrupted
   */
  events(options: FollowEventsOptions = {}): AsyncGenerator<StreamedEvent, void, void> {
    const { lastEventId: _id, onOpen: _onOpen, ...rest } = options;
    return followEvents(this.#endpoint, this.#exchange('GET', EVENTS_PATH, rest), options);
  }

  /** `GET /core/1.0` */
  async serverInfo(options?: RequestOptions): Promise<types.Server> {
    return this.#get('/core/1.0', 'serverSchema', options);
  }

  /** `GET /core/1.0/ready`: resolves if the daemon is ready, and otherwise rejects with status 503. */
  async ready(options?: RequestOptions): Promise<void> {
    await this.request('GET', '/core/1.0/ready', options);
  }

  /** `GET /core/1.0/cluster` */
  async clusterMembers(options?: RequestOptions): Promise<types.ClusterMember[]> {
    return (await this.#get('/core/1.0/cluster', 'clusterMembersSchema', options)) ?? [];
  }

  /**
   * `DELETE /core/1.0/cluster/{name}`: removes a member from the cluster.
   *
   * @param options.force continue if a step fails, for example because the member is unreachable
   * @param options.address the `ip:port` of a member that exists only in the Raft configuration
   * @returns the skipped steps with their reasons. Go members report none.
   */
  async removeMember(
    name: string,
    options: RequestOptions & {
      readonly force?: boolean;
      readonly address?: string;
      /** The member is rolling back its own join. Default: true if the caller is the member being removed. */
      readonly isWithdrawal?: boolean;
    } = {},
  ): Promise<readonly types.SkippedStep[]> {
    const { address, isWithdrawal = false, ...rest } = forced(statingTimeout(options));
    const query = {
      ...rest.query,
      ...(address !== undefined && { address }),
      ...(isWithdrawal && { withdrawn: '1' }),
    };
    const path = `/core/1.0/cluster/${encodeURIComponent(name)}`;
    const reply = await this.request('DELETE', path, { ...rest, query });
    const { skipped = [] } = await this.#parse('removalReplySchema', reply ?? {}, path);
    return skipped;
  }

  /**
   * `POST /core/1.0/leader`: transfers leadership to the voter `member`, or to any voter that is online.
   *
   * @returns the name of the new leader
   */
  async transferLeadership(member?: string, options?: RequestOptions): Promise<string> {
    const path = '/core/1.0/leader';
    const reply = await this.request('POST', path, {
      ...options,
      body: member === undefined ? {} : { member },
    });
    return (await this.#parse('leaderReplySchema', reply, path)).leader;
  }

  /** `POST /core/1.0/database/compact`: releases the space of deleted data. It has no timeout unless you pass one. */
  async compactDatabase(options?: RequestOptions): Promise<types.CompactionReply> {
    const path = '/core/1.0/database/compact';
    const reply = await this.request('POST', path, { timeoutMs: 0, ...options });
    return this.#parse('compactionReplySchema', reply, path);
  }

  /** `POST /core/1.0/database/verify`: checks and compares the members' copies. It has no timeout unless you pass one. */
  async verifyDatabase(options?: RequestOptions): Promise<types.VerificationReply> {
    const path = '/core/1.0/database/verify';
    const reply = await this.request('POST', path, { timeoutMs: 0, ...options });
    return this.#parse('verificationReplySchema', reply, path);
  }

  /**
   * `PUT /core/1.0/cluster/certificates/{name}`
   *
   * @param pair the new key pair. Without it, the member generates a cluster certificate.
   * @returns each member that does not have the certificate yet, with the reason. Usually empty.
   */
  async updateCertificate(
    name: string,
    pair?: types.WireKeyPair,
    options?: RequestOptions,
  ): Promise<Readonly<Record<string, string>>> {
    const path = `/core/1.0/cluster/certificates/${encodeURIComponent(name)}`;
    const reply =
      pair === undefined
        ? await this.request('PUT', path, {
            ...options,
            query: { ...options?.query, generate: '1' },
          })
        : await this.#send('PUT', path, 'keyPairSchema', pair, options);
    const { members } = await this.#parse('rotationReplySchema', reply ?? {}, path);
    return members ?? {};
  }

  /**
   * `POST /core/control/certificate`: rotates the called member's own certificate.
   *
   * @param pair the new key pair. Without it, the member generates one.
   */
  async replaceOwnCertificate(pair?: types.WireKeyPair, options?: RequestOptions): Promise<void> {
    const path = '/core/control/certificate';
    if (pair === undefined) await this.request('POST', path, options);
    else await this.#send('POST', path, 'keyPairSchema', pair, options);
  }

  /** `GET /core/1.0/daemon/servers` */
  async daemonServers(options?: RequestOptions): Promise<types.ServerConfigs> {
    return this.#get('/core/1.0/daemon/servers', 'serverConfigsSchema', options);
  }

  /** `PUT /core/1.0/daemon/servers`: replaces the whole map, and closes the servers that it omits. */
  async updateDaemonServers(servers: types.ServerConfigs, options?: RequestOptions): Promise<void> {
    await this.#send('PUT', '/core/1.0/daemon/servers', 'serverConfigsSchema', servers, options);
  }

  /**
   * `PUT /core/1.0/daemon/servers/{name}`: opens or moves one server, and leaves the others as they are.
   *
   * @param options.address the `ip:port` to listen on. Default: the address that the application declares.
   * @throws MicroclusterClientError 404 from a Go member, which changes nothing
   */
  async openServer(
    name: string,
    options: RequestOptions & { readonly address?: string } = {},
  ): Promise<void> {
    const { address, ...rest } = options;
    await this.request('PUT', serverPath(name), { ...rest, body: { address } });
  }

  /**
   * `DELETE /core/1.0/daemon/servers/{name}`: closes one server, and leaves the others as they are.
   *
   * @throws MicroclusterClientError 404 from a Go member, which changes nothing
   */
  async closeServer(name: string, options?: RequestOptions): Promise<void> {
    await this.request('DELETE', serverPath(name), options);
  }

  /** `GET /core/1.0/daemon/config`. Go members support it from release 3.1. */
  async daemonConfig(options?: RequestOptions): Promise<types.DaemonConfig> {
    return this.#get('/core/1.0/daemon/config', 'daemonConfigSchema', options);
  }

  /** `PUT /core/1.0/daemon/config`: replaces all mutable settings. */
  async replaceDaemonConfig(
    config: types.DaemonConfigPatch,
    options?: RestartOptions,
  ): Promise<void> {
    await this.#configure('PUT', config, options);
  }

  /**
   * `PATCH /core/1.0/daemon/config`: replaces only the keys that are given. `servers` replaces the whole map, and closes
   * the servers that it omits. To change one server, use {@link openServer} or {@link closeServer}.
   */
  async updateDaemonConfig(
    config: types.DaemonConfigPatch,
    options?: RestartOptions,
  ): Promise<void> {
    await this.#configure('PATCH', config, options);
  }

  /** `POST /core/control`: bootstraps or joins. Control socket only. */
  async control(control: types.Control, options?: RequestOptions): Promise<void> {
    await this.#send(
      'POST',
      '/core/control',
      'controlSchema',
      control,
      statingTimeout({ ...options }),
    );
  }

  /** `POST /core/control/shutdown`. Not on the Core API port. */
  async shutdown(options?: RequestOptions): Promise<void> {
    await this.request('POST', '/core/control/shutdown', statingTimeout({ ...options }));
  }

  /** `POST /core/control/tokens`: returns a new join token. Not on the Core API port. */
  async issueToken(request: types.TokenRequest, options?: RequestOptions): Promise<string> {
    const path = '/core/control/tokens';
    const token = await this.#send('POST', path, 'tokenRequestSchema', request, options);
    if (typeof token === 'string') return token;
    throw this.#badReply(path, 'the token must be a string');
  }

  /** `GET /core/control/tokens`. Not on the Core API port. */
  async listTokens(options?: RequestOptions): Promise<types.TokenRecord[]> {
    return (await this.#get('/core/control/tokens', 'tokenRecordsSchema', options)) ?? [];
  }

  /** `DELETE /core/1.0/tokens/{name}` */
  async revokeToken(name: string, options?: RequestOptions): Promise<void> {
    await this.request('DELETE', `/core/1.0/tokens/${encodeURIComponent(name)}`, options);
  }

  /** `POST /core/internal/cluster`: sends a join request. */
  async addMember(
    joiner: types.ClusterMember,
    options?: RequestOptions,
  ): Promise<types.TokenResponse> {
    const path = '/core/internal/cluster';
    const reply = await this.#send('POST', path, 'clusterMemberSchema', joiner, options);
    return this.#parse('tokenResponseSchema', reply, path);
  }

  /** `PUT /core/internal/cluster/{name}`: resets the state of the called daemon. */
  async resetMember(
    name: string,
    options: RequestOptions & { readonly force?: boolean } = {},
  ): Promise<void> {
    const path = `/core/internal/cluster/${encodeURIComponent(name)}`;
    await this.request('PUT', path, forced(options));
  }

  /** `POST /core/internal/truststore`: adds `member` to the called daemon's trust store. */
  async truststoreAdd(member: TrustedMember, options?: RequestOptions): Promise<void> {
    const path = '/core/internal/truststore';
    await this.#send('POST', path, 'clusterMemberLocalSchema', member, options);
  }

  /** `DELETE /core/internal/truststore/{name}`: removes the member from the called daemon's trust store. */
  async truststoreRemove(name: string, options?: RequestOptions): Promise<void> {
    const path = `/core/internal/truststore/${encodeURIComponent(name)}`;
    await this.request('DELETE', path, options);
  }

  /** `POST /core/internal/heartbeat` */
  async heartbeat(info: types.HeartbeatInfo, options?: RequestOptions): Promise<void> {
    await this.#send('POST', '/core/internal/heartbeat', 'heartbeatInfoSchema', info, options);
  }

  /** `POST /core/internal/hooks/{hookType}` */
  async runHook<Hook extends keyof RemoteHooks>(
    hook: Hook,
    body: RemoteHooks[Hook],
    options?: RequestOptions,
  ): Promise<void> {
    const path = `/core/internal/hooks/${hook}`;
    await this.#send<SchemaName>('POST', path, HOOK_SCHEMAS[hook], body, options);
  }

  /** `PATCH /core/internal/database`: notifies the daemon that the caller's schema was upgraded. */
  async patchDatabase(options: RequestOptions = {}): Promise<void> {
    const path = '/core/internal/database';
    const headers = { 'x-dqlite-version': '1', ...options.headers };
    const exchange = this.#exchange('PATCH', path, { ...options, headers, notification: true });
    const url = urlOf(this.#endpoint, exchange);
    const reply = await perform(this.#endpoint, exchange);
    // A success has no body, not even an envelope.
    if (reply.status !== 200 || reply.text !== '') readEnvelope(reply, url);
  }

  /** `GET /core/internal/sql`: the database as SQL text. Not on the Core API port. */
  async sqlDump(
    options: RequestOptions & { readonly schemaOnly?: boolean } = {},
  ): Promise<types.SqlDump> {
    const { schemaOnly, ...rest } = options;
    const query = { ...rest.query, ...(schemaOnly === true && { schema: '1' }) };
    return this.#get('/core/internal/sql', 'sqlDumpSchema', { ...rest, query });
  }

  /**
   * `POST /core/internal/sql`: runs statements. Not on the Core API port.
   *
   * @param options.transaction run all statements in one transaction. Otherwise earlier statements stay committed if a
   * later one fails. Go members ignore it. Default `false`.
   */
  async sqlBatch(
    sql: string,
    options: RequestOptions & { readonly transaction?: boolean } = {},
  ): Promise<types.SqlBatch> {
    const path = '/core/internal/sql';
    const { transaction, ...rest } = options;
    const query = { ...rest.query, ...(transaction === true && { transaction: '1' }) };
    const reply = await this.#send(
      'POST',
      path,
      'sqlQuerySchema',
      { query: sql },
      { ...rest, query },
    );
    return this.#parse('sqlBatchSchema', reply, path);
  }

  #configure(
    method: HttpMethod,
    config: types.DaemonConfigPatch,
    { restart, ...options }: RestartOptions = {},
  ): Promise<unknown> {
    const query = { ...options.query, ...(restart === true && { restart: 'true' }) };
    const path = '/core/1.0/daemon/config';
    return this.#send(method, path, 'daemonConfigPatchSchema', config, { ...options, query });
  }

  #exchange(method: HttpMethod, path: string, options: BodyOptions): Exchange {
    const request = { ...options, method, path, timeoutMs: options.timeoutMs ?? this.#timeoutMs };
    const closed = this.#closing.signal;
    return {
      ...request,
      signal: anySignal(closed, options.signal, this.#signalFor?.(request, closed)),
    };
  }

  async #get<Name extends SchemaName>(
    path: string,
    schema: Name,
    options?: RequestOptions,
  ): Promise<WireValue<Name>> {
    return this.#parse(schema, await this.request('GET', path, options), path);
  }

  async #send<Name extends SchemaName>(
    method: HttpMethod,
    path: string,
    name: Name,
    value: WireValue<Name>,
    options?: RequestOptions,
  ): Promise<unknown> {
    const { schema, encodeValue } = await wireFormat(name);
    return this.request(method, path, { ...options, body: encodeValue(schema, value) });
  }

  async #parse<Name extends SchemaName>(
    name: Name,
    value: unknown,
    path: string,
  ): Promise<WireValue<Name>> {
    const { schema, parseValue } = await wireFormat(name);
    try {
      return parseValue(schema, value, 'reply');
    } catch (cause) {
      throw this.#badReply(path, errorMessage(cause), cause);
    }
  }

  #badReply(path: string, reason: string, cause?: unknown): MicroclusterClientError {
    const text = `${this.#endpoint.label} sent an unexpected response to ${path}: ${reason}`;
    return MicroclusterClientError.local('BAD_REPLY', text, cause);
  }
}

const HOOK_SCHEMAS = {
  'pre-remove': 'removeMemberHookSchema',
  'post-remove': 'removeMemberHookSchema',
  'on-new-member': 'newMemberHookSchema',
  'on-daemon-config-update': 'daemonConfigSchema',
} as const;

function serverPath(name: string): string {
  return `/core/1.0/daemon/servers/${encodeURIComponent(name)}`;
}

function forced<Options extends RequestOptions & { readonly force?: boolean }>({
  force,
  ...options
}: Options): Omit<Options, 'force'> {
  if (force !== true) return options;
  return { ...options, query: { ...options.query, force: '1' } };
}

/** For a request that runs hooks. A caller that passes its own `query` decides whether to state the timeout. */
function statingTimeout<Options extends RequestOptions>(options: Options): Options {
  return { query: timeoutQuery(options.timeoutMs), ...options };
}
