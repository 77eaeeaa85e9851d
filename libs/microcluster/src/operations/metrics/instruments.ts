/** Creates the prom-client instruments for the metric catalog. */
import { Counter, Gauge, type Registry } from 'prom-client';
import { DurationHistogram } from './duration-histogram.js';
import { METRICS, type MetricDefinition } from './metric-catalog.js';

/** The instruments, with the same keys as the catalog. */
export interface Instruments {
  readonly info: Gauge;
  readonly engineInfo: Gauge;
  readonly stallRestarts: Counter;
  readonly databaseOpen: Gauge;
  readonly isLeader: Gauge;
  readonly hasLeader: Gauge;
  readonly leaderChanges: Counter;
  readonly role: Gauge;
  readonly members: Gauge;
  readonly heartbeatAge: Gauge;
  readonly transactionDuration: DurationHistogram;
  readonly transactionRetries: Counter;
  readonly optimisticAttempts: Counter;
  readonly optimisticConflicts: Counter;
  readonly optimisticLocked: Counter;
  readonly localReads: Counter;
  readonly localReadFallbacks: Counter;
  readonly unknownOutcomes: Counter;
  readonly poolSize: Gauge;
  readonly poolConnections: Gauge;
  readonly poolWaiting: Gauge;
  readonly requestDuration: DurationHistogram;
  readonly certificateExpiry: Gauge;
  readonly databaseSize: Gauge;
  readonly databaseDisk: Gauge;
  readonly diskFree: Gauge;
  readonly diskSize: Gauge;
  readonly backupTime: Gauge;
  readonly backupFailing: Gauge;
  readonly backupFailures: Counter;
  readonly busMessages: Counter;
  readonly busGaps: Counter;
  readonly busConnected: Gauge;
}

/** Registers every metric in the catalog with `registry`. */
export function createInstruments(registry: Registry): Instruments {
  const settings = ({ name, help, labels }: MetricDefinition) => ({
    name,
    help: `${help}.`,
    labelNames: [...labels],
    registers: [registry],
  });
  const gauge = (definition: MetricDefinition) => new Gauge(settings(definition));
  const counter = (definition: MetricDefinition) => new Counter(settings(definition));
  const histogram = (definition: MetricDefinition) =>
    new DurationHistogram(definition, settings(definition));
  return {
    info: gauge(METRICS.info),
    engineInfo: gauge(METRICS.engineInfo),
    stallRestarts: counter(METRICS.stallRestarts),
    databaseOpen: gauge(METRICS.databaseOpen),
    isLeader: gauge(METRICS.isLeader),
    hasLeader: gauge(METRICS.hasLeader),
    leaderChanges: counter(METRICS.leaderChanges),
    role: gauge(METRICS.role),
    members: gauge(METRICS.members),
    heartbeatAge: gauge(METRICS.heartbeatAge),
    transactionDuration: histogram(METRICS.transactionDuration),
    transactionRetries: counter(METRICS.transactionRetries),
    optimisticAttempts: counter(METRICS.optimisticAttempts),
    optimisticConflicts: counter(METRICS.optimisticConflicts),
    optimisticLocked: counter(METRICS.optimisticLocked),
    localReads: counter(METRICS.localReads),
    localReadFallbacks: counter(METRICS.localReadFallbacks),
    unknownOutcomes: counter(METRICS.unknownOutcomes),
    poolSize: gauge(METRICS.poolSize),
    poolConnections: gauge(METRICS.poolConnections),
    poolWaiting: gauge(METRICS.poolWaiting),
    requestDuration: histogram(METRICS.requestDuration),
    certificateExpiry: gauge(METRICS.certificateExpiry),
    databaseSize: gauge(METRICS.databaseSize),
    databaseDisk: gauge(METRICS.databaseDisk),
    diskFree: gauge(METRICS.diskFree),
    diskSize: gauge(METRICS.diskSize),
    backupTime: gauge(METRICS.backupTime),
    backupFailing: gauge(METRICS.backupFailing),
    backupFailures: counter(METRICS.backupFailures),
    busMessages: counter(METRICS.busMessages),
    busGaps: counter(METRICS.busGaps),
    busConnected: gauge(METRICS.busConnected),
  };
}
