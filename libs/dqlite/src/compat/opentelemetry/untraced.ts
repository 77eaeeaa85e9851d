/**
 * Keeps OpenTelemetry's instrumentations from tracing the framework's own connections and routine requests.
 *
 * A socket keeps the context in which it was opened, and its events can later call the application. The suppression
 * therefore ends by itself, in every context that has inherited it.
 */
import { context, createContextKey, type Context } from '@opentelemetry/api';

/**
 * The key that `suppressTracing()` of `@opentelemetry/core` sets. Only the application installs that package, so no startup
 * check is possible, and `test/services/traces.e2e-spec.ts` verifies it. Another key would only cause additional spans.
 */
const SUPPRESS_TRACING = createContextKey('OpenTelemetry SDK Context Key SUPPRESS_TRACING');

/** Suppresses spans, and the headers that propagate them, until `start` returns. */
export function untraced<T>(start: () => T): T {
  const suppression = { hasEnded: false };
  try {
    return context.with(suppressed(context.active(), suppression), start);
  } finally {
    suppression.hasEnded = true;
  }
}

/** Suppresses spans, such as those of DNS, TCP and TLS, until `connect` settles. It must not call the application. */
export async function connectUntraced<T>(connect: () => Promise<T>): Promise<T> {
  const suppression = { hasEnded: false };
  try {
    return await context.with(suppressed(context.active(), suppression), connect);
  } finally {
    suppression.hasEnded = true;
  }
}

function suppressed(inner: Context, suppression: { readonly hasEnded: boolean }): Context {
  return {
    getValue: (key) => (key === SUPPRESS_TRACING && !suppression.hasEnded) || inner.getValue(key),
    setValue: (key, value) => suppressed(inner.setValue(key, value), suppression),
    deleteValue: (key) => suppressed(inner.deleteValue(key), suppression),
  };
}
