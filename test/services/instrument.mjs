/** Starts OpenTelemetry's SDK with the instrumentations in `INSTRUMENTATIONS`, and logs each span when it starts. */
import { metrics } from '@opentelemetry/api';
import { HttpInstrumentation } from '@opentelemetry/instrumentation-http';
import { NetInstrumentation } from '@opentelemetry/instrumentation-net';
import { UndiciInstrumentation } from '@opentelemetry/instrumentation-undici';
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
import { AlwaysOnSampler, NodeTracerProvider } from '@opentelemetry/sdk-trace-node';

const KINDS = ['internal', 'server', 'client', 'producer', 'consumer'];
const ALL = { http: HttpInstrumentation, net: NetInstrumentation, undici: UndiciInstrumentation };

function log(span) {
  const { traceId, spanId } = span.spanContext();
  const { name, kind, attributes, links, parentSpanContext } = span;
  const linked = links.map(({ context }) => context.traceId);
  const parent = parentSpanContext?.spanId;
  const entry = { name, kind: KINDS[kind], traceId, spanId, parent, attributes, linked };
  console.log(`SPAN ${JSON.stringify(entry)}`);
}

const done = async () => undefined;
new NodeTracerProvider({
  // This sampler ignores the flags of an incoming request, so only a span that never starts is omitted.
  sampler: new AlwaysOnSampler(),
  spanProcessors: [{ onStart: log, onEnd: done, forceFlush: done, shutdown: done }],
}).register();

export const metricReader = new (class extends MetricReader {
  onForceFlush = done;
  onShutdown = done;
})();
metrics.setGlobalMeterProvider(new MeterProvider({ readers: [metricReader] }));

for (const name of (process.env['INSTRUMENTATIONS'] ?? 'http,net,undici').split(','))
  new ALL[name]().enable();
