/** The daemon's metrics. Two histograms are updated as events happen, and everything else is read at scrape time. */
import type { TransactionObserver } from '@microcluster/dqlite/internal';
import { inCopiedContext, inRootContext } from '@microcluster/dqlite/internal/root-context';
import { collectDefaultMetrics, Registry } from 'prom-client';
import { createInstruments } from './instruments.js';
import { requestObserver, transactionObserver } from './observers.js';
import { updateInstruments } from './update-instruments.js';
import type { MemberSnapshot } from './snapshot.js';

/**
 * Holds this member's Prometheus metrics.
 *
 * Register your application's metrics in {@link registry} to expose them with the framework's.
 */
export class Metrics {
  /** All exposed metrics. This is separate from prom-client's default registry, which belongs to the application. */
  readonly registry = new Registry();
  private readonly instruments = createInstruments(this.registry);
  /** Records a finished request. */
  readonly observeRequest = requestObserver(this.instruments.requestDuration);
  private readonly recordTransaction = transactionObserver(this.instruments.transactionDuration);
  /** Records a finished transaction. */
  readonly observeTransaction: TransactionObserver = (transaction) => {
    this.recordTransaction(transaction);
    if (!transaction.writes || transaction.outcome !== 'committed') return;
    for (const listener of this.writeListeners) callSafely(listener, transaction.durationMs);
  };
  private readonly writeListeners = new Set<(durationMs: number) => void>();
  private running: Promise<string> | undefined;
  private hasDefaults = false;

  /**
   * @param runCollectors wraps the call that runs the collectors, including those that the application registered
   * @param omitsFailures whether a collector that throws loses only its own metric. A witness needs that, because it has
   * not started the providers that the application's collectors read.
   */
  constructor(
    private readonly snapshot: () => Promise<MemberSnapshot>,
    private readonly runCollectors = (collect: () => Promise<string>): Promise<string> => collect(),
    private readonly omitsFailures = false,
  ) {}

  /** The `Content-Type` of {@link text}. */
  get contentType(): string {
    return this.registry.contentType;
  }

  /**
   * Calls `listener` with the duration of each write that this member commits: a single statement, or a transaction
   * with at least one write. It runs before the caller gets its result, so it must be fast. Its errors are ignored.
   *
   * @returns a function that unsubscribes
   */
  onWrite(listener: (durationMs: number) => void): () => void {
    this.writeListeners.add(listener);
    return () => void this.writeListeners.delete(listener);
  }

  /** All metrics in the Prometheus text format. Concurrent calls share one collection. */
  text(): Promise<string> {
    this.running ??= inRootContext(() => this.collect()).finally(() => {
      this.running = undefined;
    });
    return this.running;
  }

  /** Like {@link text}, but runs only the collectors of the selected metrics. @internal */
  async textOf(isSelected: (name: string) => boolean): Promise<string> {
    await this.update();
    const texts = registeredNames(this.registry)
      .filter(isSelected)
      .map((name) => inRootContext(() => this.registry.getSingleMetricAsString(name)));
    return (await Promise.all(texts)).join('\n');
  }

  private async collect(): Promise<string> {
    await this.update();
    return this.runCollectors(() =>
      // Only the registry can write OpenMetrics, which an application may have selected.
      this.omitsFailures || this.contentType === Registry.PROMETHEUS_CONTENT_TYPE
        ? this.textOfEach()
        : this.registry.metrics(),
    );
  }

  /** Runs each collector in its own async context. */
  private async textOfEach(): Promise<string> {
    const { registry } = this;
    const texts = registeredNames(registry).map((name) => {
      const text = inCopiedContext(() => registry.getSingleMetricAsString(name));
      return this.omitsFailures ? text.catch(() => []) : text;
    });
    return `${(await Promise.all(texts)).flat().join('\n\n')}\n`;
  }

  private async update(): Promise<void> {
    if (!this.hasDefaults) {
      this.hasDefaults = true;
      // Monitoring garbage collection and the event loop has a small cost, so it starts only at the first scrape.
      collectDefaultMetrics({ register: this.registry });
    }
    updateInstruments(this.instruments, await this.snapshot());
  }
}

/** An OpenMetrics registry removes `_total` from the name of a counter, which other registries may share. */
function registeredNames(registry: Registry): string[] {
  return registry
    .getMetricsAsArray()
    .map(({ name }) => (registry.getSingleMetric(name) === undefined ? `${name}_total` : name));
}

function callSafely(listener: (durationMs: number) => void, durationMs: number): void {
  try {
    inRootContext(() => listener(durationMs));
  } catch {
    // Ignore the error, because the write is committed, and its caller must not be told otherwise.
  }
}
