/** Providers that detect cluster events and deliver them to subscribers. */
import type { Provider } from '@nestjs/common';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { ClusterBus } from '../../cluster/bus/cluster-bus.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { ClusterEvents } from '../../operations/events/cluster-events.js';
import { ClusterObserver } from '../../operations/events/cluster-observer.js';
import { EventLog } from '../../operations/events/event-log.js';
import { EventStreams } from '../../operations/events/event-streams.js';
import { ObserverTriggers } from '../../operations/events/observer-triggers.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { provide } from './provide.js';

export const EVENT_PROVIDERS: Provider[] = [
  provide(EventLog, {}, () => new EventLog()),
  provide(
    ClusterEvents,
    { args: DAEMON_ARGS, events: EventLog, bus: ClusterBus },
    ({ args, events, bus }) => new ClusterEvents(events, args.logger, bus),
  ),
  provide(
    EventStreams,
    { events: EventLog, daemon: Daemon },
    ({ events, daemon }) => new EventStreams(events, {}, daemon.signal),
  ),
  provide(
    ClusterObserver,
    {
      args: DAEMON_ARGS,
      identity: MemberIdentity,
      trust: TrustStore,
      daemon: Daemon,
      runtime: MemberRuntime,
      coreTables: CoreTables,
      events: EventLog,
    },
    ({ args, identity, trust, daemon, runtime, coreTables, events }) => {
      const observer = new ClusterObserver({
        intervalMs: args.heartbeatIntervalMs,
        log: events,
        logger: args.logger,
        self: () => identity.name,
        memberStatus: () => {
          if (!daemon.isMember) return 'uninitialized';
          return daemon.databaseStatus().transactions && runtime.isOpen ? 'open' : 'closed';
        },
        replication: (signal) => runtime.opened.view(signal),
        rows: async () => {
          const rows = await coreTables.read(({ members }) => members.list(), {
            consistency: 'leader',
          });
          return rows.map((row) => ({ ...row, fingerprint: fingerprintOf(row.certificate) }));
        },
        now: () => currentDate(),
      });
      // The trust store changes as soon as a member joins or leaves, so these events need not wait for the next poll.
      trust.onChange(() => observer.poll());
      return observer;
    },
  ),
  ObserverTriggers,
];
