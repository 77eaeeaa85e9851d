/** A histogram for hot paths. The caller looks up each series once, and an observation then costs a few additions. */
import { Histogram } from 'prom-client';
import type { MetricDefinition } from './metric-catalog.js';

/** The series for one combination of labels. */
export class Durations {
  /** The non-cumulative count of each bucket. The last bucket is `+Inf`. */
  readonly counts: number[];
  sum = 0;

  constructor(
    readonly labels: Readonly<Record<string, string>>,
    private readonly bounds: readonly number[],
  ) {
    this.counts = Array.from({ length: bounds.length + 1 }, () => 0);
  }

  observe(milliseconds: number): void {
    const { bounds, counts } = this;
    const seconds = milliseconds / 1000;
    let at = 0;
    // The loop always stops at the `+Inf` bucket.
    while (seconds > (bounds[at] ?? Infinity)) at += 1;
    counts[at] = (counts[at] ?? 0) + 1;
    this.sum += seconds;
  }
}

type Exposition = ReturnType<Histogram['get']>;

/** Replaces prom-client's `observe`, whose cost is dominated by building a lookup key from all labels. */
export class DurationHistogram extends Histogram {
  private readonly series: Durations[] = [];
  private readonly bounds: readonly number[];
  /** Provides the metric's metadata in prom-client's format. */
  private readonly empty: Histogram;

  constructor(
    private readonly definition: MetricDefinition,
    configuration: ConstructorParameters<typeof Histogram>[0],
  ) {
    super(configuration);
    this.bounds = definition.buckets ?? [];
    this.empty = new Histogram({ ...configuration, registers: [] });
  }

  /** Adds a series. Call this at most once for each combination of labels. */
  add(labels: Readonly<Record<string, string>>): Durations {
    const added = new Durations(labels, this.bounds);
    this.series.push(added);
    return added;
  }

  override async get(): Exposition {
    const values = this.series.flatMap((series) => this.valuesOf(series));
    return { ...(await this.empty.get()), values };
  }

  /** The registry calls this method instead of `get` if it exists. */
  getForPromString(): Exposition {
    return this.get();
  }

  private valuesOf({ labels, counts, sum }: Durations) {
    const { name } = this.definition;
    let count = 0;
    const buckets = counts.map((inside, at) => {
      count += inside;
      const le = this.bounds[at] ?? '+Inf';
      return { metricName: `${name}_bucket`, labels: { le, ...labels }, value: count };
    });
    return [
      ...buckets,
      { metricName: `${name}_sum`, labels, value: sum },
      { metricName: `${name}_count`, labels, value: count },
    ];
  }
}
