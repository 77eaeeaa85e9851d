/** Starts and ends spans. The SDK passes on the errors of the application's span processors, which must not fail the work. */
import {
  diag,
  INVALID_SPAN_CONTEXT,
  trace,
  type Context,
  type Span,
  type SpanOptions,
} from '@opentelemetry/api';

/** @param scope the name of the calling package */
export function startSpan(
  scope: string,
  name: string,
  options: SpanOptions,
  parent: Context,
): Span {
  try {
    // Keep no tracer, because one that is created before the SDK starts never sees the SDK of another copy of the API.
    return trace.getTracer(scope).startSpan(name, options, parent);
  } catch (error) {
    diag.error(`Cannot start the span ${name}`, error);
    return trace.wrapSpanContext(trace.getSpanContext(parent) ?? INVALID_SPAN_CONTEXT);
  }
}

export function endSpan(span: Span): void {
  try {
    span.end();
  } catch (error) {
    diag.error('Cannot end a span', error);
  }
}
