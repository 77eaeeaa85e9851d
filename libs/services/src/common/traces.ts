/** The OpenTelemetry spans of the application's background work. */
import { inRootContext } from '@microcluster/nest/timers';
import {
  context,
  diag,
  SpanStatusCode,
  trace,
  type Link,
  type SpanOptions,
} from '@opentelemetry/api';
import { isServiceError } from './service-error.js';

const TRACEPARENT = /^00-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})$/;

/** Calls `work` in a new async context, and in the first span of a new trace. */
export function inNewTrace<T>(
  name: string,
  options: SpanOptions,
  work: () => Promise<T>,
): Promise<T> {
  return inRootContext(async () => {
    const tracer = trace.getTracer('@microcluster/services');
    const span = ignoringErrors(() => tracer.startSpan(name, { ...options, root: true }));
    if (span === undefined) return work();
    try {
      return await context.with(trace.setSpan(context.active(), span), work);
    } catch (error) {
      // Omit the message, because that of a database error can quote a value.
      span.setAttribute('error.type', typeOf(error)).setStatus({ code: SpanStatusCode.ERROR });
      throw error;
    } finally {
      ignoringErrors(() => span.end());
    }
  });
}

/** The SDK passes on the errors of the application's span processors, which must not fail the work. */
function ignoringErrors<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    diag.error('A span processor has failed', error);
    return undefined;
  }
}

/** The caller's span as a W3C `traceparent`. It ignores the application's propagators, whose baggage must not be stored. */
export function currentTraceparent(): string | null {
  const span = trace.getSpanContext(context.active());
  if (span === undefined || !trace.isSpanContextValid(span)) return null;
  return `00-${span.traceId}-${span.spanId}-${span.traceFlags.toString(16).padStart(2, '0')}`;
}

export function linksTo(traceparent: string | null): Link[] {
  const [, traceId, spanId, flags = ''] = TRACEPARENT.exec(traceparent ?? '') ?? [];
  if (traceId === undefined || spanId === undefined) return [];
  return [{ context: { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true } }];
}

function typeOf(error: unknown): string {
  if (isServiceError(error)) return error.code;
  return error instanceof Error ? error.name : '_OTHER';
}
