/** Registers the metrics of the services with the daemon's. */
import { ClusterState, Metrics } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { Counter, Gauge, type Metric } from 'prom-client';
import { diagnostic, ServiceDatabase } from './service-database.js';
import { ServiceError } from './service-error.js';

/** A scrape must succeed without a quorum, so a value that takes longer than this is omitted. */
const QUERY_TIMEOUT_MS = 1_000;

export interface MetricDefinition<Label extends string> {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly Label[];
}

export type Sample<Label extends string> = readonly [Record<Label, string>, number];

@Injectable()
export class ServiceMetrics {
  constructor(
    private readonly metrics: Metrics,
    private readonly cluster: ClusterState,
    private readonly database: ServiceDatabase,
  ) {}

  counter<Label extends string = never>(definition: MetricDefinition<Label>): Counter<Label> {
    const counter = new Counter({ ...definition, registers: [] });
    this.register(definition.name, counter);
    return counter;
  }

  /** Registers a gauge whose values `read` returns at each scrape. */
  gauge<Label extends string = never>(
    definition: MetricDefinition<Label>,
    read: () => readonly Sample<Label>[] | Promise<readonly Sample<Label>[]>,
  ): void {
    const gauge = new Gauge<string>({
      ...definition,
      registers: [],
      async collect() {
        const samples = await read();
        this.reset();
        // Remove the value without labels, which a reset sets to 0.
        this.remove({});
        for (const [labels, value] of samples) this.set(labels, value);
      },
    });
    this.register(definition.name, gauge);
  }

  /** Like {@link gauge}, for values that come from the database. */
  databaseGauge<Label extends string = never>(
    definition: MetricDefinition<Label>,
    read: () => Promise<readonly Sample<Label>[]>,
  ): void {
    this.gauge(definition, () =>
      this.cluster.databaseStatus.open
        ? this.database.bounded(() => diagnostic(read), undefined, QUERY_TIMEOUT_MS).catch(() => [])
        : [],
    );
  }

  /** Every service has a metric, so this also notices a module that is imported twice. */
  private register(name: string, metric: Metric): void {
    const { registry } = this.metrics;
    if (registry.getSingleMetric(name) !== undefined) {
      throw new ServiceError(
        'MISUSE',
        `The service behind ${name} exists twice. Call forRoot() of its module only once`,
      );
    }
    registry.registerMetric(metric);
  }
}
