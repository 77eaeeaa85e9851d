/** Sends one HTTP request with a timeout, on a dedicated or a keep-alive connection. */
import { Readable } from 'node:stream';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timerMs } from '@microcluster/dqlite/time-limit';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import type { Dispatcher } from 'undici';
import { isClientError, MicroclusterClientError } from '../errors/client-error.js';
import { stringifyJson } from '../protocol/json.js';
import type { Endpoint } from './endpoint.js';
import { currentHookCall, HOOK_CALL_HEADER } from './hook-call.js';
import { HttpConnection, USER_AGENT, type KeepAliveConnection } from './http-connection.js';

/** Marks a request as already fanned out (protocol.md, "Notifications"). */
export const NOTIFIER_USER_AGENT = 'lxd-cluster-notifier';
/** The default timeout of a request, in milliseconds (protocol.md, "TLS"). */
export const DEFAULT_TIMEOUT_MS = 30_000;
/** The maximum size of a buffered response in bytes, so that a peer cannot exhaust our memory. */
const MAX_REPLY_BYTES = 256 * 1024 * 1024;
/** undici's value for no size limit. The same connection can carry buffered and streamed responses. */
const NO_LIMIT = -1;

export type HttpMethod = 'GET' | 'PUT' | 'POST' | 'DELETE' | 'PATCH';

/** Options that every request accepts. */
export interface RequestOptions {
  /** Aborts the request and closes its connection. */
  readonly signal?: AbortSignal;
  /** The timeout of the whole request, in milliseconds. 0 disables it. Default: the client's timeout, 30,000. */
  readonly timeoutMs?: number;
  /** Makes the daemon forward the request to the member with this name (protocol.md, "Forwarding"). */
  readonly target?: string;
  /**
   * Marks the request so that the receiver does not fan it out again (protocol.md, "Notifications"). Default `false`.
   */
  readonly notification?: boolean;
  /** Additional query parameters. */
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  /** Called with the response headers, with lowercase names, before the body is read. */
  readonly onHeaders?: (headers: RawReply['headers']) => void;
  /**
   * Asks for a media type in `Accept`, and reads a successful response of that type as it arrives. The timeout then ends
   * with the headers, and the request resolves with `undefined`. Any other response is handled as usual.
   */
  readonly accept?: {
    readonly type: string;
    read(body: AsyncIterable<Uint8Array>): Promise<void>;
  };
}

/** One request. */
export interface Exchange extends RequestOptions {
  readonly method: HttpMethod;
  /** The absolute path, percent-encoded and without a query. */
  readonly path: string;
  /** A value to send as JSON, or bytes or a byte stream to send unchanged. */
  readonly body?: unknown;
}

/** A response whose body has not been read. The caller must read the body to its end or destroy it. */
export interface RawReply {
  readonly status: number;
  readonly statusText: string;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly body: Readable;
}

export interface BufferedReply extends Omit<RawReply, 'body'> {
  readonly text: string;
  /** Whether the option `accept` has consumed the body. */
  readonly isConsumed?: boolean;
}

/**
 * Sends `exchange` and returns the response with its whole body.
 *
 * @param keepAlive a keep-alive connection, which by default is used only for idempotent requests
 */
export async function perform(
  endpoint: Endpoint,
  exchange: Exchange,
  keepAlive?: KeepAliveConnection,
): Promise<BufferedReply> {
  const { reply, describe, clearDeadline, end } = await open(endpoint, exchange, keepAlive);
  const { body, ...head } = reply;
  const { accept } = exchange;
  if (accept !== undefined && head.status === 200 && head.headers['content-type'] === accept.type) {
    clearDeadline();
    await accept.read(chunksOf(body, describe)).finally(end);
    return { ...head, text: '', isConsumed: true };
  }
  try {
    const chunks: Buffer[] = [];
    let size = 0;
    for await (const chunk of body as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > MAX_REPLY_BYTES) {
        const text = `The response to ${callOf(endpoint, exchange)} exceeds ${MAX_REPLY_BYTES} bytes; request less data`;
        throw MicroclusterClientError.local('BAD_REPLY', text);
      }
      chunks.push(chunk);
    }
    return { ...head, text: Buffer.concat(chunks).toString('utf8') };
  } catch (error) {
    throw describe(error);
  } finally {
    end();
  }
}

async function* chunksOf(
  body: AsyncIterable<Uint8Array>,
  describe: OpenExchange['describe'],
): AsyncGenerator<Uint8Array> {
  try {
    yield* body;
  } catch (error) {
    throw describe(error);
  }
}

/**
 * Sends `exchange` and returns the open response. The timeout ends when the headers arrive, but the signal still aborts
 * the body.
 */
export async function performRaw(
  endpoint: Endpoint,
  exchange: Exchange,
  keepAlive?: KeepAliveConnection,
): Promise<RawReply> {
  const opened = await open(endpoint, exchange, keepAlive);
  opened.clearDeadline();
  opened.reply.body.once('close', opened.end);
  return opened.reply;
}

/** The URL of an exchange, for error messages. */
export function urlOf(endpoint: Endpoint, exchange: Exchange): string {
  return endpoint.origin + pathOf(endpoint, exchange);
}

interface OpenExchange {
  readonly reply: RawReply;
  readonly describe: (error: unknown) => unknown;
  readonly clearDeadline: () => void;
  readonly end: () => void;
}

async function open(
  endpoint: Endpoint,
  exchange: Exchange,
  offered: KeepAliveConnection | undefined,
): Promise<OpenExchange> {
  const keepAlive = offered?.carries === 'all' || isIdempotent(exchange) ? offered : undefined;
  const deadline = startDeadline(exchange.timeoutMs ?? DEFAULT_TIMEOUT_MS);
  const signal = anySignal(deadline.signal, exchange.signal);
  const connect = () =>
    HttpConnection.to(endpoint, {
      maxReplyBytes: NO_LIMIT,
      staysOpen: keepAlive !== undefined,
    });
  const send = () =>
    connection.request({
      ...bodyOf(exchange, endpoint),
      method: exchange.method,
      path: pathOf(endpoint, exchange),
      signal,
    });
  const describe = (error: unknown): unknown => {
    const failure = describeFailure(error, endpoint, exchange, deadline.signal);
    const hasNoResponse = isClientError(failure) && failure.code !== 'REPLIED';
    return hasNoResponse && connection.hasConnected && !isIdempotent(exchange)
      ? MicroclusterClientError.outcomeUnknown(failure)
      : failure;
  };
  let connection = keepAlive?.take() ?? (await connect());
  try {
    const { statusCode, statusText, headers, body } = await send().catch(async (error: unknown) => {
      // Retry on a reused connection, because the server may close an idle one just as the client reuses it.
      if (connection.isFresh || signal.aborted || !isConnectionLost(error)) throw error;
      connection.destroy();
      connection = await connect();
      return send();
    });
    exchange.onHeaders?.(headers);
    const reply = { status: statusCode, statusText, headers, body };
    const end = () => {
      deadline.clear();
      if (keepAlive !== undefined && body.readableEnded) keepAlive.release(connection);
      else connection.destroy();
    };
    return { reply, describe, clearDeadline: deadline.clear, end };
  } catch (error) {
    deadline.clear();
    connection.destroy();
    throw describe(error);
  }
}

/** Messages between members that only report state, so they are idempotent. */
const IDEMPOTENT_MESSAGES: ReadonlySet<string> = new Set([
  'POST /core/internal/heartbeat',
  'POST /core/internal/truststore',
  'PATCH /core/internal/database',
]);

/** Whether the request can safely be sent twice. */
function isIdempotent({ method, path, body }: Exchange): boolean {
  if (body instanceof Readable) return false;
  return method === 'GET' || IDEMPOTENT_MESSAGES.has(`${method} ${path}`);
}

/** Whether undici or the system reports that the connection closed before a response arrived. */
function isConnectionLost(error: unknown): boolean {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  return code === 'UND_ERR_SOCKET' || code === 'ECONNRESET' || code === 'EPIPE';
}

interface Deadline {
  readonly signal: AbortSignal;
  readonly clear: () => void;
}

/** Starts a timeout that can be cleared. 0 and `Infinity` disable it. */
export function startDeadline(timeoutMs: number): Deadline {
  const controller = new AbortController();
  const timer =
    timeoutMs > 0 && timeoutMs !== Infinity
      ? setTimeout(() => controller.abort(new Error('The deadline has passed')), timerMs(timeoutMs))
      : undefined;
  return { signal: controller.signal, clear: () => clearTimeout(timer) };
}

/** Path and query of an exchange. */
export function pathOf({ pathPrefix = '' }: Endpoint, { path, query, target }: Exchange): string {
  const parameters = new URLSearchParams(query);
  if (target !== undefined) parameters.set('target', target);
  return pathPrefix + (parameters.size === 0 ? path : `${path}?${parameters}`);
}

/** The value of `User-Agent`, which identifies a notification. */
export function userAgentOf({ notification }: RequestOptions): string {
  return notification === true ? NOTIFIER_USER_AGENT : USER_AGENT;
}

function bodyOf(
  exchange: Exchange,
  endpoint: Endpoint,
): Pick<Dispatcher.RequestOptions, 'body'> & { headers: Record<string, string> } {
  const { body, headers } = exchange;
  const sent: Record<string, string> = {
    ...endpoint.headers,
    host: endpoint.host,
    accept: exchange.accept ? `${exchange.accept.type}, application/json` : 'application/json',
  };
  sent['user-agent'] = userAgentOf(exchange);
  const hookCall = currentHookCall();
  if (hookCall !== undefined) sent[HOOK_CALL_HEADER] = hookCall;
  if (body === undefined) return { headers: { ...sent, ...headers } };
  if (body instanceof Readable) return { headers: { ...sent, ...headers }, body };
  if (body instanceof Uint8Array) return { headers: { ...sent, ...headers }, body };
  sent['content-type'] = 'application/json';
  return { headers: { ...sent, ...headers }, body: stringifyJson(body) };
}

function callOf({ label }: Endpoint, { method, path }: Exchange): string {
  return `${method} ${path} at ${label}`;
}

/** Converts an error from undici, the connection or the caller's signal to a `MicroclusterClientError`. */
export function describeFailure(
  error: unknown,
  endpoint: Endpoint,
  exchange: Exchange,
  deadline: AbortSignal,
): unknown {
  if (isClientError(error)) return error;
  const call = callOf(endpoint, exchange);
  if (exchange.signal?.aborted === true) {
    const { reason } = exchange.signal;
    return isClientError(reason)
      ? reason
      : MicroclusterClientError.local('ABORTED', `The request ${call} was aborted`, reason);
  }
  if (deadline.aborted) {
    const timeoutMs = exchange.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    return MicroclusterClientError.local(
      'TIMEOUT',
      `${endpoint.label} did not respond to ${exchange.method} ${exchange.path} within ${timeoutMs} ms; check that the daemon is running, or raise the timeout`,
      error,
    );
  }
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  // Pass on the error of an invalid path or header, which is a bug in the caller.
  if (code === 'UND_ERR_INVALID_ARG') return error;
  if (error instanceof Error && error.name === 'HTTPParserError') {
    const text = `The response to ${call} is not HTTP; check that the server is a daemon`;
    return MicroclusterClientError.local('BAD_REPLY', text, error);
  }
  return MicroclusterClientError.local(
    'DISCONNECTED',
    `The connection closed before ${endpoint.label} responded to ${exchange.method} ${exchange.path}; check its log before you retry`,
    error,
  );
}
