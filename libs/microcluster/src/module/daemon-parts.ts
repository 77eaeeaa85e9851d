/**
 * What a daemon is made of. Nest makes each part of others, in an order that it finds out by itself; a testing module can
 * replace any of them by its class.
 */
import type { Provider } from '@nestjs/common';
import { DiscoveryService, HttpAdapterHost, ModulesContainer } from '@nestjs/core';
import { DqliteDataSource } from '@microcluster/dqlite';
import { currentDate } from '@microcluster/dqlite/timers';
import { DataSource, EntityManager } from 'typeorm';
import { CertificateCatchUp } from '../cluster/certificates/catch-up.js';
import { CertificateRotation } from '../cluster/certificates/certificate-rotation.js';
import { Deliveries } from '../cluster/certificates/deliveries.js';
import { IdentityCatchUp } from '../cluster/certificates/identity-catch-up.js';
import { IdentityRotation } from '../cluster/certificates/identity-rotation.js';
import { LocalCertificates } from '../cluster/certificates/local-certificates.js';
import { shownExpiries } from '../cluster/certificates/shown-certificates.js';
import { CertificateUpkeep } from '../cluster/certificates/upkeep.js';
import { HeartbeatService } from '../cluster/heartbeat/heartbeat-service.js';
import { Rounds } from '../cluster/heartbeat/rounds.js';
import { sendHeartbeat } from '../cluster/heartbeat/send-heartbeat.js';
import { ClusterState } from '../cluster/hooks/cluster-state.js';
import { DatabaseHooks } from '../cluster/hooks/database-hooks.js';
import { HookRunner } from '../cluster/hooks/hook-runner.js';
import { StartHooks } from '../cluster/hooks/start-hooks.js';
import { Membership } from '../cluster/join/membership.js';
import { DaemonConfiguration } from '../cluster/member/daemon-configuration.js';
import { DaemonState } from '../cluster/member/daemon-state.js';
import { Daemon } from '../cluster/member/daemon.js';
import {
  FAILPOINT_ACTION,
  type FailpointAction,
  Failpoints,
} from '../cluster/member/failpoints.js';
import { MemberRuntime } from '../cluster/member/member-runtime.js';
import { Peers } from '../cluster/peers/peers.js';
import { TrustPropagation } from '../cluster/peers/trust-propagation.js';
import { ClusterRecords } from '../cluster/records/cluster-records.js';
import { ConsistencyCheck } from '../cluster/records/consistency-check.js';
import { MemberList } from '../cluster/records/member-list.js';
import { MembershipQueue } from '../cluster/records/membership-queue.js';
import { MemberReset } from '../cluster/removal/member-reset.js';
import { PendingAnswers } from '../cluster/removal/pending-answers.js';
import { Reaper } from '../cluster/removal/reaper.js';
import { NetworkEffects } from '../cluster/removal/removal-effects.js';
import { Removal } from '../cluster/removal/removal.js';
import { isInitialised } from '../cluster/start/holds-member.js';
import { restartMember } from '../cluster/start/restart.js';
import { undoInterrupted } from '../cluster/start/undo-interrupted.js';
import { randomDelay, SchemaAutoUpdate } from '../cluster/upgrade/schema-auto-update.js';
import { SchemaGate } from '../cluster/upgrade/schema-gate.js';
import { UpgradeNotices } from '../cluster/upgrade/upgrade-notices.js';
import { TargetProxy } from '../core-api/target-proxy.js';
import { ApplicationDataSource } from '../database/application/application-data-source.js';
import { EngineSlot } from '../database/engine/engine-slot.js';
import { INTERNAL_VERSION } from '../database/schema/core-schema.js';
import { CORE_LISTENER } from '../http/access/listener-names.js';
import { FORWARD_TO_TARGET } from '../http/access/proxy-target.interceptor.js';
import { InheritedSockets, inheritSockets } from '../http/listeners/inherited-sockets.js';
import { ListenerSet } from '../http/listeners/listener-set.js';
import { declareServers } from '../http/servers/declare-servers.js';
import { DeclaredServers } from '../http/servers/declared-servers.js';
import { ServerListeners } from '../http/servers/server-listeners.js';
import { ScheduledBackups } from '../operations/backup/scheduled-backups.js';
import { sourceOf, takeBackup } from '../operations/backup/take-backup.js';
import { ClusterEvents } from '../operations/events/cluster-events.js';
import { ClusterObserver } from '../operations/events/cluster-observer.js';
import { EventLog } from '../operations/events/event-log.js';
import { EventStreams } from '../operations/events/event-streams.js';
import { ObservedMoments } from '../operations/events/observed-moments.js';
import { EVENT_LOOP_LIMIT_MS, EventLoopWatch } from '../operations/health/event-loop-watch.js';
import { Health } from '../operations/health/health.js';
import { ClusterWatch } from '../operations/metrics/cluster-watch.js';
import { MetricsListener } from '../operations/metrics/metrics-listener.js';
import { Metrics } from '../operations/metrics/metrics.js';
import { takeSnapshot } from '../operations/metrics/snapshot.js';
import { buildExtensions } from '../protocol/extensions.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../settings/parse-daemon-args.js';
import { fingerprintOf } from '../state/certificates/inspect.js';
import { loadAdditionalKeyPairs } from '../state/certificates/key-pair-files.js';
import { MemberIdentity } from '../state/member-identity.js';
import { StateDirectory } from '../state/state-directory.js';
import { TrustStore } from '../state/trust/trust-store.js';
import { sinkOf } from './application-adapter.js';
import { controllersIn } from './application-classes.js';
import { makeApplicationDataSource, makeOwnDataSource } from './data-sources.js';
import { loadIdentity, openState } from './open-state.js';
import { from, part, partBy } from './part.js';
import { forwarderOf } from './target-forwarding.js';

const SETTINGS = {
  args: from(DAEMON_ARGS, (args: ParsedDaemonArgs) => args),
  intervalMs: from(DAEMON_ARGS, (args: ParsedDaemonArgs) => args.heartbeatIntervalMs),
  logger: from(DAEMON_ARGS, (args: ParsedDaemonArgs) => args.logger),
};

/** What this machine has on its disk. */
const MACHINE = {
  ...SETTINGS,
  failpoints: Failpoints,
  state: StateDirectory,
  identity: MemberIdentity,
  trust: TrustStore,
};

const MACHINE_PARTS: Provider[] = [
  {
    provide: Failpoints,
    inject: [{ token: FAILPOINT_ACTION, optional: true }],
    useFactory: (action?: FailpointAction) => new Failpoints(action),
  },
  partBy(StateDirectory, SETTINGS, ({ args }) => openState(args)),
  partBy(MemberIdentity, { ...SETTINGS, state: StateDirectory }, ({ state, logger }) =>
    loadIdentity(state, logger),
  ),
  partBy(TrustStore, { ...SETTINGS, state: StateDirectory }, ({ state, logger }) =>
    TrustStore.open(state.truststorePath, { logger }),
  ),
];

/** How it is called, and calls others. */
const NETWORK = {
  ...MACHINE,
  declared: DeclaredServers,
  listeners: ListenerSet,
  servers: ServerListeners,
  peers: Peers,
};

const NETWORK_PARTS: Provider[] = [
  partBy(InheritedSockets, SETTINGS, ({ logger }) => inheritSockets(logger)),
  partBy(
    ListenerSet,
    { ...MACHINE, host: HttpAdapterHost, inherited: InheritedSockets },
    ({ args: { maxUntrustedConnections }, host, inherited, trust }) =>
      new ListenerSet(sinkOf(host), {
        inherited,
        limits: { maxUntrustedConnections },
        isMember: (fingerprint) => trust.byFingerprint(fingerprint) !== undefined,
      }),
  ),
  partBy(DeclaredServers, { ...SETTINGS, discovery: DiscoveryService }, ({ args, discovery }) =>
    declareServers(args.servers, controllersIn(discovery), args.preInitListenAddress),
  ),
  part(ServerListeners, { ...MACHINE, declared: DeclaredServers, listeners: ListenerSet }),
  partBy(
    Peers,
    MACHINE,
    ({ identity, trust, args, logger }) => new Peers(identity, trust, args, logger),
  ),
  partBy(TrustPropagation, NETWORK, ({ trust, peers }) => new TrustPropagation(trust, peers)),
];

/** The framework's own data source, which migrations use, too. Nobody else can name it. */
const OWN_DATA_SOURCE = from(Symbol('own data source'), (source: DqliteDataSource) => source);

/** What reaches the database. */
const DATABASE = {
  ...SETTINGS,
  slot: EngineSlot,
  life: DaemonState,
  dataSource: OWN_DATA_SOURCE,
  application: ApplicationDataSource,
};

const DATABASE_PARTS: Provider[] = [
  EngineSlot,
  UpgradeNotices,
  partBy(DaemonState, SETTINGS, ({ logger }) => new DaemonState(logger)),
  partBy(StartHooks, SETTINGS, ({ logger }) => new StartHooks(logger)),
  partBy(OWN_DATA_SOURCE, { ...SETTINGS, slot: EngineSlot, modules: ModulesContainer }, (parts) =>
    makeOwnDataSource(parts),
  ),
  partBy(
    ApplicationDataSource,
    {
      ...SETTINGS,
      slot: EngineSlot,
      modules: ModulesContainer,
      startHooks: StartHooks,
      life: DaemonState,
      // Entities that are active records belong to the data source that is made last.
      earlier: OWN_DATA_SOURCE,
    },
    (parts) => makeApplicationDataSource(parts),
  ),
  { provide: DqliteDataSource, useExisting: ApplicationDataSource },
  { provide: DataSource, useExisting: ApplicationDataSource },
  partBy(EntityManager, DATABASE, ({ application }) => application.manager),
  partBy(
    SchemaGate,
    { ...DATABASE, notices: UpgradeNotices, events: EventLog },
    ({ args, dataSource, application, notices, events }) =>
      new SchemaGate(
        args,
        dataSource,
        { internal: INTERNAL_VERSION, external: args.migrations.length },
        buildExtensions(args.apiExtensions),
        notices,
        application,
        (member, from, to) => {
          events.append({ type: 'schema-upgraded', time: currentDate(), member, from, to });
        },
      ),
  ),
  partBy(
    ClusterRecords,
    DATABASE,
    ({ args, dataSource, life }) =>
      new ClusterRecords(dataSource, () => life.databaseStatus(), args.timeouts.ready),
  ),
];

/** What the daemon brings to life, and ends. */
const MEMBER = {
  ...NETWORK,
  life: DaemonState,
  hooks: HookRunner,
  startHooks: StartHooks,
  schema: SchemaGate,
  records: ClusterRecords,
  runtime: MemberRuntime,
};

/** What all the rest takes some of: its constructors say what. */
const DAEMON = {
  ...MEMBER,
  daemon: Daemon,
  isOpen: from(Daemon, (daemon) => () => daemon.databaseStatus().open),
  refreshTrust: from(MemberRuntime, (runtime) => () => runtime.refreshTrust()),
};

const DAEMON_ITSELF: Provider[] = [
  HookRunner,
  part(MemberRuntime, { ...NETWORK, ...DATABASE }),
  partBy(
    Daemon,
    MEMBER,
    (parts) =>
      new Daemon({
        ...parts,
        databaseHooks: new DatabaseHooks({ ...parts, limitMs: parts.args.timeouts.request }),
        isInitialised: async () => {
          await undoInterrupted(parts);
          return isInitialised(parts.state);
        },
        restart: (signal, waiting) => restartMember(parts, signal, waiting),
      }),
  ),
  part(ClusterState, {
    ...DAEMON,
    directory: StateDirectory,
    dataSource: ApplicationDataSource,
    servers: DeclaredServers,
  }),
  part(DaemonConfiguration, { ...DAEMON, listeners: ServerListeners }),
  partBy(
    MemberList,
    DAEMON,
    ({ args, life, identity, records, schema, peers }) =>
      new MemberList(args, () => life.databaseStatus(), identity, records, schema, peers),
  ),
];

/** How many changes of membership may queue at the leader; more are asked to come back. */
const QUEUE = 64;

const MEMBERSHIP_PARTS: Provider[] = [
  PendingAnswers,
  { provide: MembershipQueue, useFactory: () => new MembershipQueue(QUEUE) },
  part(ConsistencyCheck, DAEMON),
  part(Membership, {
    ...DAEMON,
    queue: MembershipQueue,
    consistency: ConsistencyCheck,
    propagation: TrustPropagation,
    additionalKeyPairs: from(
      StateDirectory,
      (state) => () => loadAdditionalKeyPairs(state.certificatesPath),
    ),
  }),
  part(NetworkEffects, { ...DAEMON, propagation: TrustPropagation }),
  part(Removal, {
    ...DAEMON,
    effects: NetworkEffects,
    consistency: ConsistencyCheck,
    answers: PendingAnswers,
    queue: MembershipQueue,
    notices: UpgradeNotices,
  }),
  part(MemberReset, { ...DAEMON, answers: PendingAnswers }),
  part(Reaper, { ...DAEMON, effects: NetworkEffects, queue: MembershipQueue }),
  part(TargetProxy, DAEMON),
  { provide: FORWARD_TO_TARGET, inject: [TargetProxy], useFactory: forwarderOf },
];

const CERTIFICATE_PARTS: Provider[] = [
  partBy(Deliveries, MACHINE, ({ state }) => new Deliveries(state.certificatesPath)),
  partBy(
    LocalCertificates,
    { ...DAEMON, events: EventLog },
    ({ events, ...parts }) =>
      new LocalCertificates({
        ...parts,
        isMember: () => parts.daemon.isMember,
        onReplaced: (certificate, before, to) => {
          const change = { certificate, from: before ?? null, to };
          const member = parts.identity.name;
          events.append({ type: 'certificate-updated', time: currentDate(), member, ...change });
        },
      }),
  ),
  part(CertificateRotation, { ...DAEMON, local: LocalCertificates, deliveries: Deliveries }),
  part(IdentityRotation, DAEMON),
  part(CertificateCatchUp, { ...DAEMON, local: LocalCertificates, deliveries: Deliveries }),
  part(IdentityCatchUp, DAEMON),
  part(CertificateUpkeep, {
    ...DAEMON,
    catchUp: CertificateCatchUp,
    identityCatchUp: IdentityCatchUp,
  }),
];

const OBSERVABILITY_PARTS: Provider[] = [
  ClusterWatch,
  { provide: EventLoopWatch, useFactory: () => new EventLoopWatch(EVENT_LOOP_LIMIT_MS) },
  partBy(
    Health,
    { ...DAEMON, eventLoop: EventLoopWatch },
    (parts) =>
      new Health({
        ...parts,
        isListening: () => parts.listeners.has(CORE_LISTENER),
        certificates: () => shownExpiries(parts),
        limitMs: parts.args.timeouts.probe,
      }),
  ),
  partBy(
    Metrics,
    { ...DAEMON, slot: EngineSlot, watch: ClusterWatch, heartbeats: HeartbeatService },
    ({ slot, ...parts }) => {
      const metrics = new Metrics(
        () =>
          takeSnapshot({
            ...parts,
            version: parts.args.version,
            certificates: () => shownExpiries(parts),
            databasePath: parts.state.databasePath,
          }),
        (collect) => parts.startHooks.runAhead(collect),
      );
      slot.observe(metrics.observeTransaction);
      return metrics;
    },
  ),
  partBy(
    MetricsListener,
    { ...SETTINGS, metrics: Metrics, inherited: InheritedSockets },
    ({ args, metrics, inherited, logger }) =>
      new MetricsListener(args.metrics.address, metrics, inherited, logger),
  ),
];

const EVENT_PARTS: Provider[] = [
  { provide: EventLog, useFactory: () => new EventLog() },
  partBy(
    ClusterEvents,
    { ...SETTINGS, log: EventLog },
    ({ log, logger }) => new ClusterEvents(log, logger),
  ),
  partBy(
    EventStreams,
    { ...DAEMON, log: EventLog },
    ({ log, daemon }) => new EventStreams(log, {}, daemon.signal),
  ),
  partBy(
    ClusterObserver,
    { ...DAEMON, log: EventLog },
    ({ daemon, identity, records, runtime, trust, ...parts }) => {
      const observer = new ClusterObserver({
        ...parts,
        self: () => identity.name,
        state: () => {
          if (!daemon.isMember) return 'forgotten';
          return daemon.databaseStatus().transactions && runtime.isOpen ? 'open' : 'closed';
        },
        replication: (signal) => runtime.opened.view(signal),
        rows: async () => {
          const rows = await records.read(({ members }) => members.list());
          return rows.map((row) => ({ ...row, fingerprint: fingerprintOf(row.certificate) }));
        },
        now: () => currentDate(),
      });
      // Members come and go through the trust store, at the moment at which they do.
      trust.onChange(() => observer.look());
      return observer;
    },
  ),
  ObservedMoments,
];

const HEARTBEAT_PARTS: Provider[] = [
  partBy(
    SchemaAutoUpdate,
    SETTINGS,
    ({ intervalMs, logger }) =>
      new SchemaAutoUpdate({
        program: process.env['SCHEMA_UPDATE'] || undefined,
        logger,
        delayMs: () => randomDelay(intervalMs),
      }),
  ),
  partBy(
    HeartbeatService,
    { ...DAEMON, updates: SchemaAutoUpdate, observer: ClusterObserver },
    ({ identity, runtime, peers, hooks, updates, observer, ...parts }) =>
      new HeartbeatService({
        ...parts,
        self: () => ({ name: identity.name, address: identity.address }),
        leader: (signal) => runtime.opened.leader(signal),
        send: (address, info, signal) => sendHeartbeat(peers, address, info, signal),
        now: () => currentDate(),
        onRound: (roles, signal) => hooks.run('heartbeat', { signal }, roles),
        onNewerSchema: (newest) => updates.notice(newest),
        onReceived: () => observer.look(),
      }),
  ),
  part(Rounds, {
    ...DAEMON,
    heartbeats: HeartbeatService,
    watch: ClusterWatch,
    observer: ClusterObserver,
    reaper: Reaper,
  }),
];

/** Nest calls the hooks of parts in this order. */
export const DAEMON_PARTS: Provider[] = [
  ...MACHINE_PARTS,
  ...NETWORK_PARTS,
  ...DATABASE_PARTS,
  ...DAEMON_ITSELF,
  ...MEMBERSHIP_PARTS,
  ...CERTIFICATE_PARTS,
  ...OBSERVABILITY_PARTS,
  ...EVENT_PARTS,
  ...HEARTBEAT_PARTS,
  partBy(
    ScheduledBackups,
    DAEMON,
    (parts) =>
      new ScheduledBackups({
        ...parts,
        settings: parts.args.backups,
        take: (signal) => takeBackup(sourceOf(parts), signal),
      }),
  ),
];
