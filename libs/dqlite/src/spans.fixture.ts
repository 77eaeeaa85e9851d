/** Records spans with OpenTelemetry's SDK. */
import { context, propagation, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import {
  InMemorySpanExporter,
  SimpleSpanProcessor,
  TracerProvider,
  type ReadableSpan,
} from '@opentelemetry/sdk-trace';
import { afterAll, beforeAll, beforeEach } from 'vitest';

/** Registers the SDK for the enclosing `describe`. Each test starts without spans. */
export function recordSpans() {
  const exporter = new InMemorySpanExporter();
  const started: ReadableSpan[] = [];
  const starts = new SimpleSpanProcessor({ exporter });
  /** The callback in which the processor throws for the framework's spans. */
  let failing: string | undefined;
  const call = (callback: string, span: ReadableSpan) => {
    if (callback === failing && span.name !== 'request') throw new Error('The processor failed');
  };
  starts.onStart = (span) => {
    call('onStart', span);
    started.push(span);
  };
  starts.onEnd = (span) => call('onEnd', span);
  beforeAll(() => {
    context.setGlobalContextManager(new AsyncLocalStorageContextManager());
    propagation.setGlobalPropagator(new W3CTraceContextPropagator());
    trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [starts] }));
  });
  beforeEach(() => {
    started.splice(0);
    failing = undefined;
  });
  afterAll(() => {
    for (const api of [trace, context, propagation]) api.disable();
  });
  const childrenOf = (parent?: ReadableSpan): ReadableSpan[] =>
    started.filter((span) => span.parentSpanContext?.spanId === parent?.spanContext().spanId);
  const linesOf = (parent: ReadableSpan | undefined, indent: string): string[] =>
    childrenOf(parent).flatMap((span) => [
      [indent + span.name, span.attributes['error.type'], span.ended ? '' : '(open)']
        .filter(Boolean)
        .join(' '),
      ...linesOf(span, `${indent}  `),
    ]);
  return {
    failIn: (callback: string): void => void (failing = callback),
    named: (name: string): ReadableSpan[] => started.filter((span) => span.name === name),
    /** One indented line for each span, with its name and the type of its error. */
    tree: (): string[] => linesOf(undefined, ''),
    /** Everything that an exporter would send about the spans' contents. */
    text: (): string =>
      JSON.stringify(started.map((it) => [it.name, it.attributes, it.status, it.events])),
  };
}

/** Runs `work` in a span, as an instrumented request does. */
export function inSpan<T>(name: string, work: () => Promise<T>): Promise<T> {
  return trace.getTracer('test').startActiveSpan(name, (span) => work().finally(() => span.end()));
}
