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
import { ServerCertificates } from '../../cluster/certificates/server-certificates.js';
import { CertificateUpkeep } from '../../cluster/certificates/upkeep.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { Failpoints } from '../../cluster/member/failpoints.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { Peers } from '../../cluster/peers/peers.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { ListenerSet } from '../../http/listeners/listener-set.js';
import { DeclaredServers } from '../../http/servers/declared-servers.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { ServerListeners } from '../../http/servers/server-listeners.js';
import { EventLog } from '../../operations/events/event-log.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { provide } from './provide.js';
import { LOGGER } from './tokens.js';

export const CERTIFICATE_PROVIDERS: Provider[] = [
  provide(
    PendingCertificateUpdates,
    { state: StateDirectory },
    ({ state }) => new PendingCertificateUpdates(state.certificatesPath),
  ),
  provide(
    LocalCertificates,
    {
      logger: LOGGER,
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
    },
    ({ daemon, runtime, events, ...deps }) =>
      new LocalCertificates({
        ...deps,
        isMember: () => daemon.isMember,
        refreshTrust: () => runtime.refreshTrust(),
        onReplaced: (certificate, from, to) => {
          events.append({
            type: 'certificate-updated',
            time: currentDate(),
            member: deps.identity.name,
            certificate,
            from: from ?? null,
            to,
          });
        },
      }),
  ),
  provide(KeyProofs, { state: StateDirectory, identity: MemberIdentity, trust: TrustStore }),
  provide(
    CertificateRotation,
    {
      args: DAEMON_ARGS,
      logger: LOGGER,
      failpoints: Failpoints,
      peers: Peers,
      local: LocalCertificates,
      pendingUpdates: PendingCertificateUpdates,
      daemon: Daemon,
      identity: MemberIdentity,
      proofs: KeyProofs,
    },
    ({ daemon, ...deps }) =>
      new CertificateRotation({ ...deps, isOpen: () => daemon.databaseStatus().open }),
  ),
  provide(ServerCertificates, {
    declared: DeclaredServers,
    management: ManagementServer,
    state: StateDirectory,
    identity: MemberIdentity,
    rotation: CertificateRotation,
  }),
  provide(
    IdentityRotation,
    {
      args: DAEMON_ARGS,
      logger: LOGGER,
      state: StateDirectory,
      identity: MemberIdentity,
      trust: TrustStore,
      failpoints: Failpoints,
      peers: Peers,
      coreTables: CoreTables,
      runtime: MemberRuntime,
    },
    ({ runtime, ...deps }) =>
      new IdentityRotation({ ...deps, refreshTrust: () => runtime.refreshTrust() }),
  ),
  provide(CertificateCatchUp, {
    args: DAEMON_ARGS,
    logger: LOGGER,
    state: StateDirectory,
    identity: MemberIdentity,
    peers: Peers,
    local: LocalCertificates,
    pendingUpdates: PendingCertificateUpdates,
    proofs: KeyProofs,
  }),
  provide(IdentityCatchUp, {
    args: DAEMON_ARGS,
    logger: LOGGER,
    state: StateDirectory,
    identity: MemberIdentity,
    peers: Peers,
  }),
  provide(
    CertificateUpkeep,
    {
      args: DAEMON_ARGS,
      state: StateDirectory,
      identity: MemberIdentity,
      servers: ServerListeners,
      catchUp: CertificateCatchUp,
      identityCatchUp: IdentityCatchUp,
    },
    ({ args, ...deps }) =>
      new CertificateUpkeep({ ...deps, intervalMs: args.heartbeatIntervalMs, logger: args.logger }),
  ),
];
