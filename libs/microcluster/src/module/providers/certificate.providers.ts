/** Providers that rotate certificates and keep them in sync across the cluster. */
import type { Provider } from '@nestjs/common';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { CertificateCatchUp } from '../../cluster/certificates/catch-up.js';
import { CertificateRotation } from '../../cluster/certificates/certificate-rotation.js';
import { PendingCertificateUpdates } from '../../cluster/certificates/pending-certificate-updates.js';
import { IdentityCatchUp } from '../../cluster/certificates/identity-catch-up.js';
import { IdentityRotation } from '../../cluster/certificates/identity-rotation.js';
import { KeyProofs } from '../../cluster/certificates/key-proofs.js';
import { LocalCertificates } from '../../cluster/certificates/local-certificates.js';
import { CertificateUpkeep } from '../../cluster/certificates/upkeep.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { Failpoints } from '../../cluster/member/failpoints.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { Peers } from '../../cluster/peers/peers.js';
import { ClusterRecords } from '../../cluster/records/cluster-records.js';
import { ListenerSet } from '../../http/listeners/listener-set.js';
import { DeclaredServers } from '../../http/servers/declared-servers.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { ServerListeners } from '../../http/servers/server-listeners.js';
import { EventLog } from '../../operations/events/event-log.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';

export const CERTIFICATE_PROVIDERS: Provider[] = [
  {
    provide: PendingCertificateUpdates,
    inject: [StateDirectory],
    useFactory: (state: StateDirectory) => new PendingCertificateUpdates(state.certificatesPath),
  },
  {
    provide: LocalCertificates,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      TrustStore,
      Failpoints,
      DeclaredServers,
      ListenerSet,
      ServerListeners,
      Daemon,
      MemberRuntime,
      EventLog,
      ManagementServer,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      trust: TrustStore,
      failpoints: Failpoints,
      declared: DeclaredServers,
      listeners: ListenerSet,
      servers: ServerListeners,
      daemon: Daemon,
      runtime: MemberRuntime,
      events: EventLog,
      management: ManagementServer,
    ) =>
      new LocalCertificates({
        management,
        state,
        identity,
        trust,
        failpoints,
        declared,
        listeners,
        servers,
        logger: args.logger,
        isMember: () => daemon.isMember,
        refreshTrust: () => runtime.refreshTrust(),
        onReplaced: (certificate, from, to) => {
          events.append({
            type: 'certificate-updated',
            time: currentDate(),
            member: identity.name,
            certificate,
            from: from ?? null,
            to,
          });
        },
      }),
  },
  {
    provide: KeyProofs,
    inject: [StateDirectory, MemberIdentity, TrustStore],
    useFactory: (state: StateDirectory, identity: MemberIdentity, trust: TrustStore) =>
      new KeyProofs({ state, identity, trust }),
  },
  {
    provide: CertificateRotation,
    inject: [
      DAEMON_ARGS,
      Failpoints,
      Peers,
      LocalCertificates,
      PendingCertificateUpdates,
      Daemon,
      MemberIdentity,
      KeyProofs,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      failpoints: Failpoints,
      peers: Peers,
      local: LocalCertificates,
      pendingUpdates: PendingCertificateUpdates,
      daemon: Daemon,
      identity: MemberIdentity,
      proofs: KeyProofs,
    ) =>
      new CertificateRotation({
        args,
        identity,
        proofs,
        failpoints,
        peers,
        local,
        pendingUpdates,
        logger: args.logger,
        isOpen: () => daemon.databaseStatus().open,
      }),
  },
  {
    provide: IdentityRotation,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      TrustStore,
      Failpoints,
      Peers,
      ClusterRecords,
      MemberRuntime,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      trust: TrustStore,
      failpoints: Failpoints,
      peers: Peers,
      records: ClusterRecords,
      runtime: MemberRuntime,
    ) =>
      new IdentityRotation({
        args,
        state,
        identity,
        trust,
        failpoints,
        peers,
        records,
        logger: args.logger,
        refreshTrust: () => runtime.refreshTrust(),
      }),
  },
  {
    provide: CertificateCatchUp,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      Peers,
      LocalCertificates,
      PendingCertificateUpdates,
      KeyProofs,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      peers: Peers,
      local: LocalCertificates,
      pendingUpdates: PendingCertificateUpdates,
      proofs: KeyProofs,
    ) =>
      new CertificateCatchUp({
        args,
        proofs,
        state,
        identity,
        peers,
        local,
        pendingUpdates,
        logger: args.logger,
      }),
  },
  {
    provide: IdentityCatchUp,
    inject: [DAEMON_ARGS, StateDirectory, MemberIdentity, Peers],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      peers: Peers,
    ) => new IdentityCatchUp({ args, state, identity, peers, logger: args.logger }),
  },
  {
    provide: CertificateUpkeep,
    inject: [
      DAEMON_ARGS,
      StateDirectory,
      MemberIdentity,
      ServerListeners,
      CertificateCatchUp,
      IdentityCatchUp,
    ],
    useFactory: (
      args: ParsedDaemonArgs,
      state: StateDirectory,
      identity: MemberIdentity,
      servers: ServerListeners,
      catchUp: CertificateCatchUp,
      identityCatchUp: IdentityCatchUp,
    ) =>
      new CertificateUpkeep({
        state,
        identity,
        servers,
        catchUp,
        identityCatchUp,
        intervalMs: args.heartbeatIntervalMs,
        logger: args.logger,
      }),
  },
];
