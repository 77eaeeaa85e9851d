/** Providers that detect cluster events and deliver them to subscribers. */
import type { Provider } from '@nestjs/common';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { ClusterBus } from '../../cluster/bus/cluster-bus.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { ClusterRecords } from '../../cluster/records/cluster-records.js';
import { ClusterEvents } from '../../operations/events/cluster-events.js';
import { ClusterObserver } from '../../operations/events/cluster-observer.js';
import { EventLog } from '../../operations/events/event-log.js';
import { EventStreams } from '../../operations/events/event-streams.js';
import { ObserverTriggers } from '../../operations/events/observer-triggers.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { TrustStore } from '../../state/trust/trust-store.js';

export const EVENT_PROVIDERS: Provider[] = [
  { provide: EventLog, useFactory: () => new EventLog() },
  {
    provide: ClusterEvents,
    inject: [DAEMON_ARGS, EventLog, ClusterBus],
    useFactory: (args: ParsedDaemonArgs, events: EventLog, bus: ClusterBus) =>
      new ClusterEvents(events, args.logger, bus),
  },
  {
    provide: EventStreams,
    inject: [EventLog, Daemon],
    useFactory: (events: EventLog, daemon: Daemon) => new EventStreams(events, {}, daemon.signal),
  },
  {
    provide: ClusterObserver,
    inject: [
      DAEMON_ARGS,
      MemberIdentity,
      TrustStore,
      Daemon,
      MemberRuntime,
      ClusterRecords,
      EventLog,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      identity: MemberIdentity,
      trust: TrustStore,
      daemon: Daemon,
      runtime: MemberRuntime,
      records: ClusterRecords,
      events: EventLog,
    ) => {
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
          const rows = await records.read(({ members }) => members.list());
          return rows.map((row) => ({ ...row, fingerprint: fingerprintOf(row.certificate) }));
        },
        now: () => currentDate(),
      });
      // The trust store changes as soon as a member joins or leaves, so these events need not wait for the next poll.
      trust.onChange(() => observer.poll());
      return observer;
    },
  },
  ObserverTriggers,
];
