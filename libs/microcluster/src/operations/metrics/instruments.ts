/** Creates the prom-client instruments for the metric catalog. */
import { Counter, Gauge, type Registry } from 'prom-client';
import { DurationHistogram } from './duration-histogram.js';
import { METRICS, type MetricDefinition } from './metric-catalog.js';

interface InstrumentTypes {
  gauge: Gauge;
  counter: Counter;
  histogram: DurationHistogram;
}

/** The instruments, with the same keys as the catalog. */
export type Instruments = {
  readonly [Key in keyof typeof METRICS]: InstrumentTypes[(typeof METRICS)[Key]['type']];
};

/** Registers every metric in the catalog with `registry`. */
export function createInstruments(registry: Registry): Instruments {
  const entries = Object.entries(METRICS).map(([key, metric]) => [key, create(metric, registry)]);
  return Object.fromEntries(entries) as Instruments;
}

function create(definition: MetricDefinition, registry: Registry): Instruments[keyof Instruments] {
  const { type, name, help, labels } = definition;
  const settings = { name, help: `${help}.`, labelNames: [...labels], registers: [registry] };
  if (type === 'histogram') return new DurationHistogram(definition, settings);
  return type === 'gauge' ? new Gauge(settings) : new Counter(settings);
}
