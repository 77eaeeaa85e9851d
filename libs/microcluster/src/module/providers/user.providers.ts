/** Providers of the built-in users. */
import type { Provider } from '@nestjs/common';
import { CredentialStore } from '../../auth/credentials/credential-store.js';
import { CredentialSync } from '../../auth/credentials/credential-sync.js';
import { LoginAudit } from '../../auth/credentials/login-audit.js';
import { SessionActors } from '../../auth/credentials/session-actors.js';
import { Sessions } from '../../auth/credentials/sessions.js';
import { LoginLimits } from '../../auth/users/login-limits.js';
import { PasswordChecks } from '../../auth/users/password-checks.js';
import { PasswordHasher } from '../../auth/users/password-hasher.js';
import { UserAccounts } from '../../auth/users/user-accounts.js';
import { UserLogins } from '../../auth/users/user-logins.js';
import { ClusterClock } from '../../cluster/clock/cluster-clock.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { ScopeCatalog } from '../../protocol/scopes.js';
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
];
