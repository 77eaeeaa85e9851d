/** Providers of login links, sessions, API tokens and download tickets. */
import type { Provider } from '@nestjs/common';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Peers } from '../../cluster/peers/peers.js';
import { ClusterRecords } from '../../cluster/records/cluster-records.js';
import { Credentials } from '../../http/authorization/credentials.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { ApiTokens } from '../../auth/credentials/api-tokens.js';
import { CredentialPeers } from '../../auth/credentials/credential-peers.js';
import { CredentialStore } from '../../auth/credentials/credential-store.js';
import { CredentialSync } from '../../auth/credentials/credential-sync.js';
import { HandOvers } from '../../auth/credentials/hand-overs.js';
import { LoginLinks } from '../../auth/credentials/login-links.js';
import { MemberCredentials } from '../../auth/credentials/member-credentials.js';
import { SessionDirectory } from '../../auth/credentials/session-directory.js';
import { Sessions } from '../../auth/credentials/sessions.js';
import { Tickets } from '../../auth/credentials/tickets.js';
import { ScopeCatalog } from '../../protocol/scopes.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';

export const CREDENTIAL_PROVIDERS: Provider[] = [
  {
    provide: CredentialStore,
    inject: [DAEMON_ARGS, StateDirectory, DaemonState, ManagementServer],
    useFactory: (
      { logger }: ParsedDaemonArgs,
      state: StateDirectory,
      life: DaemonState,
      { isEnabled }: ManagementServer,
    ) => CredentialStore.open({ directory: state.path, life, isEnabled, logger }),
  },
  {
    provide: CredentialPeers,
    inject: [Peers],
    useFactory: (peers: Peers) => new CredentialPeers(peers),
  },
  {
    provide: CredentialSync,
    inject: [CredentialStore, ClusterRecords, CredentialPeers, DaemonState, ManagementServer],
    useFactory: (
      store: CredentialStore,
      records: ClusterRecords,
      peers: CredentialPeers,
      life: DaemonState,
      { isEnabled }: ManagementServer,
    ) => new CredentialSync({ store, records, peers, life, isEnabled }),
  },
  {
    provide: Sessions,
    inject: [MemberIdentity, TrustStore, DaemonState, CredentialStore],
    useFactory: (
      identity: MemberIdentity,
      trust: TrustStore,
      life: DaemonState,
      store: CredentialStore,
    ) => new Sessions({ identity, trust, life, store }),
  },
  {
    provide: SessionDirectory,
    inject: [Sessions, CredentialStore, CredentialPeers, CredentialSync],
    useFactory: (
      sessions: Sessions,
      store: CredentialStore,
      peers: CredentialPeers,
      sync: CredentialSync,
    ) => new SessionDirectory({ sessions, store, peers, sync }),
  },
  {
    provide: LoginLinks,
    inject: [Sessions, CredentialPeers, ScopeCatalog, ManagementServer],
    useFactory: (
      sessions: Sessions,
      peers: CredentialPeers,
      scopes: ScopeCatalog,
      server: ManagementServer,
    ) => new LoginLinks({ sessions, peers, scopes, server }),
  },
  {
    provide: HandOvers,
    inject: [Sessions, CredentialStore, CredentialPeers],
    useFactory: (sessions: Sessions, store: CredentialStore, peers: CredentialPeers) =>
      new HandOvers({ sessions, store, peers }),
  },
  {
    provide: ApiTokens,
    inject: [ClusterRecords, CredentialStore, CredentialSync, ScopeCatalog, MemberIdentity],
    useFactory: (
      records: ClusterRecords,
      store: CredentialStore,
      sync: CredentialSync,
      scopes: ScopeCatalog,
      identity: MemberIdentity,
    ) => new ApiTokens({ records, store, sync, scopes, identity }),
  },
  {
    provide: Tickets,
    inject: [MemberIdentity, CredentialPeers],
    useFactory: (identity: MemberIdentity, peers: CredentialPeers) =>
      new Tickets({ identity, peers }),
  },
  {
    provide: Credentials,
    inject: [Sessions, ApiTokens, Tickets, CredentialStore],
    useFactory: (
      sessions: Sessions,
      apiTokens: ApiTokens,
      tickets: Tickets,
      store: CredentialStore,
    ) => new MemberCredentials({ sessions, apiTokens, tickets, store }),
  },
];
