/**
 * Traces the requests to a daemon, in place of undici's instrumentation. That would trace every heartbeat, and add a second
 * `traceparent` to a forwarded request. The application may also not have installed it.
 */
import { endSpan, startSpan } from '@microcluster/dqlite/internal/spans';
import { untraced } from '@microcluster/dqlite/internal/untraced';
import { context, propagation, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { toError } from '../errors/causes.js';

export { connectUntraced } from '@microcluster/dqlite/internal/untraced';

type Headers = Readonly<Record<string, string>>;

/**
 * Calls `send` with the headers that continue the caller's trace. The span ends when the response's headers arrive.
 *
 * Outside a trace, a request starts one unless its headers already name one, or it goes to `/core`, which members poll.
 */
export async function traceRequest<Response extends { readonly statusCode: number }>(
  origin: URL,
  { method, path, headers = {} }: { method: string; path: string; headers?: Headers },
  send: (headers: Headers) => Promise<Response>,
): Promise<Response> {
  const parent = trace.getSpanContext(context.active());
  const isInTrace = parent !== undefined && trace.isSpanContextValid(parent);
  if (!isInTrace && (path.startsWith('/core/') || Object.keys(headers).some(isPropagated)))
    return untraced(() => send(headers));
  const attributes = {
    'http.request.method': method,
    // Omit the query, because that of a forwarded request may hold a credential.
    'url.full': origin.origin + path.replace(/\?.*/s, ''),
    'server.address': origin.hostname,
    'server.port': Number(origin.port || (origin.protocol === 'https:' ? 443 : 80)),
  };
  const span = startSpan(
    '@microcluster/nest',
    method,
    { kind: SpanKind.CLIENT, attributes },
    context.active(),
  );
  const fail = (type: string): void =>
    void span.setAttribute('error.type', type).setStatus({ code: SpanStatusCode.ERROR });
  try {
    const sent = Object.fromEntries(
      Object.entries(headers).filter(([name]) => !isPropagated(name)),
    );
    propagation.inject(trace.setSpan(context.active(), span), sent);
    const response = await untraced(() => send(sent));
    span.setAttribute('http.response.status_code', response.statusCode);
    if (response.statusCode >= 400) fail(String(response.statusCode));
    return response;
  } catch (error) {
    fail(toError(error).name);
    throw error;
  } finally {
    endSpan(span);
  }
}

function isPropagated(header: string): boolean {
  return propagation.fields().some((name) => name.toLowerCase() === header.toLowerCase());
}
