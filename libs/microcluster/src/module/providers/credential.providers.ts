/** Providers of login links, sessions, API tokens and download tickets. */
import type { Provider } from '@nestjs/common';
import { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Peers } from '../../cluster/peers/peers.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { Authorizer } from '../../http/authorization/authorizer.js';
import { Credentials } from '../../http/authorization/credentials.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { ApiTokens } from '../../auth/credentials/api-tokens.js';
import { BearerTokens } from '../../auth/credentials/bearer-tokens.js';
import { CredentialPeers } from '../../auth/credentials/credential-peers.js';
import { CredentialStore } from '../../auth/credentials/credential-store.js';
import { CredentialSync } from '../../auth/credentials/credential-sync.js';
import { SessionTransfers } from '../../auth/credentials/session-transfers.js';
import { LoginAudit } from '../../auth/credentials/login-audit.js';
import { LoginLinks } from '../../auth/credentials/login-links.js';
import { MemberCredentials } from '../../auth/credentials/member-credentials.js';
import { SessionActors } from '../../auth/credentials/session-actors.js';
import { SessionDirectory } from '../../auth/credentials/session-directory.js';
import { Sessions } from '../../auth/credentials/sessions.js';
import { Tickets } from '../../auth/credentials/tickets.js';
import { ScopeCatalog } from '../../protocol/scopes.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { provide } from './provide.js';
import { ACCEPTS_CREDENTIALS } from './tokens.js';

export const CREDENTIAL_PROVIDERS: Provider[] = [
  provide(
    CredentialStore,
    {
      args: DAEMON_ARGS,
      state: StateDirectory,
      lifecycle: DaemonState,
      isEnabled: ACCEPTS_CREDENTIALS,
      clock: ClusterClock,
    },
    ({ args, state, ...deps }) =>
      CredentialStore.open({ ...deps, directory: state.path, logger: args.logger }),
  ),
  provide(CredentialPeers, { peers: Peers }, ({ peers }) => new CredentialPeers(peers)),
  provide(
    CredentialSync,
    {
      store: CredentialStore,
      coreTables: CoreTables,
      peers: CredentialPeers,
      lifecycle: DaemonState,
      isEnabled: ACCEPTS_CREDENTIALS,
      management: ManagementServer,
    },
    ({ management: { hasUsers }, ...deps }) => new CredentialSync({ ...deps, hasUsers }),
  ),
  provide(Sessions, {
    identity: MemberIdentity,
    trust: TrustStore,
    lifecycle: DaemonState,
    store: CredentialStore,
  }),
  provide(SessionActors, {
    store: CredentialStore,
    sync: CredentialSync,
    sessions: Sessions,
    scopes: ScopeCatalog,
  }),
  provide(LoginAudit, { authorizer: Authorizer }),
  provide(SessionDirectory, {
    sessions: Sessions,
    store: CredentialStore,
    peers: CredentialPeers,
    sync: CredentialSync,
  }),
  provide(LoginLinks, {
    sessions: Sessions,
    peers: CredentialPeers,
    store: CredentialStore,
    sync: CredentialSync,
    scopes: ScopeCatalog,
    server: ManagementServer,
  }),
  provide(SessionTransfers, { sessions: Sessions, store: CredentialStore, peers: CredentialPeers }),
  provide(ApiTokens, {
    coreTables: CoreTables,
    store: CredentialStore,
    sync: CredentialSync,
    scopes: ScopeCatalog,
    identity: MemberIdentity,
    clock: ClusterClock,
  }),
  provide(Tickets, { identity: MemberIdentity, peers: CredentialPeers }),
  provide(
    Credentials,
    {
      sessions: Sessions,
      actors: SessionActors,
      scopes: ScopeCatalog,
      apiTokens: ApiTokens,
      tickets: Tickets,
      store: CredentialStore,
    },
    (deps) => new MemberCredentials(deps),
  ),
  provide(BearerTokens, {
    credentials: Credentials,
    authorizer: Authorizer,
    scopes: ScopeCatalog,
    isEnabled: ACCEPTS_CREDENTIALS,
  }),
];
