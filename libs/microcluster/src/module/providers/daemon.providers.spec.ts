import { afterEach, expect, it, vi } from 'vitest';
import { CertificateUpkeep } from '../../cluster/certificates/upkeep.js';
import { Peers } from '../../cluster/peers/peers.js';
import { ScheduledBackups } from '../../operations/backup/scheduled-backups.js';
import { ObserverTriggers } from '../../operations/events/observer-triggers.js';
import { EventLoopMonitor } from '../../operations/health/event-loop-monitor.js';
import { MetricsListener } from '../../operations/metrics/metrics-listener.js';
import { TestApplication } from '../application.fixture.js';
import { DaemonLifetime } from '../daemon-lifetime.js';
import { MicroclusterModule } from '../microcluster.module.js';

afterEach(() => {
  vi.restoreAllMocks();
});

/** Nest orders hooks by the depth of a provider's dependencies, so the factory is at the end of a long chain. */
const chain = Array.from({ length: 30 }, (_, depth) => ({
  provide: `link ${depth}`,
  inject: depth === 0 ? [] : [`link ${depth - 1}`],
  useFactory: () => depth,
}));
const withFactory = MicroclusterModule.forManagementAsync({
  imports: [{ module: class ChainModule {}, providers: chain, exports: chain }],
  inject: ['link 29'],
  useFactory: () => ({}),
});

it.each([
  ['by default', []],
  ['with a factory of management options', [withFactory]],
])("runs the lifecycle hooks of the daemon's providers in a fixed order %s", async (_, imports) => {
  const expected = [
    vi.spyOn(EventLoopMonitor.prototype, 'onModuleInit'),
    vi.spyOn(MetricsListener.prototype, 'onModuleInit'),
    vi.spyOn(ScheduledBackups.prototype, 'onApplicationBootstrap'),
    vi.spyOn(ObserverTriggers.prototype, 'onApplicationBootstrap'),
    vi.spyOn(CertificateUpkeep.prototype, 'onApplicationBootstrap'),
    vi.spyOn(DaemonLifetime.prototype, 'onApplicationBootstrap'),
    vi.spyOn(CertificateUpkeep.prototype, 'beforeApplicationShutdown'),
    vi.spyOn(DaemonLifetime.prototype, 'beforeApplicationShutdown'),
    vi.spyOn(ObserverTriggers.prototype, 'beforeApplicationShutdown'),
    vi.spyOn(ScheduledBackups.prototype, 'beforeApplicationShutdown'),
    vi.spyOn(MetricsListener.prototype, 'onApplicationShutdown'),
    vi.spyOn(DaemonLifetime.prototype, 'onApplicationShutdown'),
    vi.spyOn(ObserverTriggers.prototype, 'onApplicationShutdown'),
    vi.spyOn(Peers.prototype, 'onApplicationShutdown'),
    vi.spyOn(EventLoopMonitor.prototype, 'onApplicationShutdown'),
  ];

  {
    await using _application = await TestApplication.start({}, { imports });
  }

  const order = expected.flatMap((hook) => hook.mock.invocationCallOrder);
  expect(order).toHaveLength(expected.length);
  expect(order).toEqual(order.toSorted((a, b) => a - b));
});
