/** Providers of the built-in users, and of the setup that adds the first one. */
import type { Provider } from '@nestjs/common';
import { CredentialStore } from '../../auth/credentials/credential-store.js';
import { CredentialSync } from '../../auth/credentials/credential-sync.js';
import { LoginAudit } from '../../auth/credentials/login-audit.js';
import { SessionActors } from '../../auth/credentials/session-actors.js';
import { Sessions } from '../../auth/credentials/sessions.js';
import { NextSetupLinks } from '../../auth/setup/next-setup-links.js';
import { SetupCode } from '../../auth/setup/setup-code.js';
import { Setup } from '../../auth/setup/setup.js';
import { LoginLimits } from '../../auth/users/login-limits.js';
import { PasswordChecks } from '../../auth/users/password-checks.js';
import { PasswordHasher } from '../../auth/users/password-hasher.js';
import { UserAccounts } from '../../auth/users/user-accounts.js';
import { UserLogins } from '../../auth/users/user-logins.js';
import { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import { RunningHooks } from '../../cluster/hooks/running-hooks.js';
import { Membership } from '../../cluster/join/membership.js';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { Peers } from '../../cluster/peers/peers.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { Authorizer } from '../../http/authorization/authorizer.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { ScopeCatalog } from '../../protocol/scopes.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { StateDirectory } from '../../state/state-directory.js';
import { TrustStore } from '../../state/trust/trust-store.js';
import { provide } from './provide.js';

export const USER_PROVIDERS: Provider[] = [
  PasswordHasher,
  LoginLimits,
  provide(PasswordChecks, { coreTables: CoreTables, hasher: PasswordHasher, limits: LoginLimits }),
  provide(UserAccounts, {
    coreTables: CoreTables,
    sync: CredentialSync,
    hasher: PasswordHasher,
    scopes: ScopeCatalog,
    clock: ClusterClock,
  }),
  provide(UserLogins, {
    server: ManagementServer,
    checks: PasswordChecks,
    limits: LoginLimits,
    accounts: UserAccounts,
    sessions: Sessions,
    actors: SessionActors,
    store: CredentialStore,
    sync: CredentialSync,
    audit: LoginAudit,
  }),
  provide(
    SetupCode,
    { state: StateDirectory, server: ManagementServer, audit: LoginAudit },
    ({ state, server, audit }) =>
      new SetupCode({ directory: state.path, vendorFile: server.setupCodeFile, audit }),
  ),
  provide(
    Setup,
    {
      args: DAEMON_ARGS,
      server: ManagementServer,
      state: StateDirectory,
      code: SetupCode,
      lifecycle: DaemonState,
      daemon: Daemon,
      membership: Membership,
      hookGate: LifecycleHookGate,
      runningHooks: RunningHooks,
      coreTables: CoreTables,
      accounts: UserAccounts,
      authorizer: Authorizer,
    },
    ({ server, ...deps }) =>
      new Setup({ ...deps, isEnabled: server.hasSetup && deps.args.formation === undefined }),
  ),
  provide(NextSetupLinks, {
    setup: Setup,
    code: SetupCode,
    server: ManagementServer,
    trust: TrustStore,
    lifecycle: DaemonState,
    peers: Peers,
  }),
];
