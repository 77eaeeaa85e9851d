/** Starts OpenTelemetry's SDK with the instrumentations in `INSTRUMENTATIONS`, and logs each span when it starts. */
import { context, metrics, propagation, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import {
  CompositePropagator,
  W3CBaggagePropagator,
  W3CTraceContextPropagator,
} from '@opentelemetry/core';
import { HttpInstrumentation } from '@opentelemetry/instrumentation-http';
import { NetInstrumentation } from '@opentelemetry/instrumentation-net';
import { UndiciInstrumentation } from '@opentelemetry/instrumentation-undici';
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
import { AlwaysOnSampler, TracerProvider } from '@opentelemetry/sdk-trace';

const KINDS = ['internal', 'server', 'client', 'producer', 'consumer'];
const ALL = { http: HttpInstrumentation, net: NetInstrumentation, undici: UndiciInstrumentation };

function log(span) {
  const { traceId, spanId } = span.spanContext();
  const { name, kind, attributes, links, parentSpanContext } = span;
  const linked = links.map((link) => link.context.traceId);
  const parent = parentSpanContext?.spanId;
  const entry = { name, kind: KINDS[kind], traceId, spanId, parent, attributes, linked };
  console.log(`SPAN ${JSON.stringify(entry)}`);
}

const done = async () => undefined;
context.setGlobalContextManager(new AsyncLocalStorageContextManager());
propagation.setGlobalPropagator(
  new CompositePropagator({
    propagators: [new W3CTraceContextPropagator(), new W3CBaggagePropagator()],
  }),
);
const provider = new TracerProvider({
  // This sampler ignores the flags of an incoming request, so only a span that never starts is omitted.
  sampler: new AlwaysOnSampler(),
  spanProcessors: [{ onStart: log, onEnd: done, forceFlush: done, shutdown: done }],
});
trace.setGlobalTracerProvider(provider);

export const metricReader = new (class extends MetricReader {
  onForceFlush = done;
  onShutdown = done;
})();
metrics.setGlobalMeterProvider(new MeterProvider({ readers: [metricReader] }));

for (const name of (process.env['INSTRUMENTATIONS'] ?? 'http,net,undici').split(','))
  new ALL[name]().enable();
