/** Providers of the management server and of authorization. */
import type { Provider } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { ApplicationUsers } from '../../http/authorization/application-users.js';
import { AuditLog } from '../../http/authorization/audit-log.js';
import { Authorizer } from '../../http/authorization/authorizer.js';
import { Credentials } from '../../http/authorization/credentials.js';
import { declaredScopesOf } from '../../http/routing/require-scope.js';
import { ListenerSet } from '../../http/listeners/listener-set.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { ExtensionMethods } from '../../extension-api/extension-methods.js';
import { ScopeCatalog } from '../../protocol/scopes.js';
import { TrustedProxies } from '../../protocol/trusted-proxies.js';
import { EffectiveVirtualAddress } from '../../settings/effective-virtual-address.js';
import { allIgnoredSettings } from '../../settings/ignored-settings.js';
import { resolveManagement } from '../../settings/management-settings.js';
import { DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { declaredClasses } from '../application-classes.js';
import { declaredManagement } from '../management.module.js';
import { provide } from './provide.js';
import { ACCEPTS_CREDENTIALS, CREATED_MANAGEMENT, DECLARED_MANAGEMENT, LOGGER } from './tokens.js';

export const MANAGEMENT_PROVIDERS: Provider[] = [
  provide(
    DECLARED_MANAGEMENT,
    { modules: ModulesContainer, created: { token: CREATED_MANAGEMENT, optional: true } },
    ({ modules, created }) => declaredManagement(modules, created),
  ),
  provide(
    ScopeCatalog,
    { declared: DECLARED_MANAGEMENT },
    ({ declared }) => new ScopeCatalog(...declared.map(({ scopes }) => scopes)),
  ),
  provide(
    TrustedProxies,
    { args: DAEMON_ARGS, declared: DECLARED_MANAGEMENT },
    ({ args, declared }) =>
      new TrustedProxies(resolveManagement(args.management, declared).trustedProxies ?? []),
  ),
  provide(Authorizer, {
    proxies: TrustedProxies,
    logger: LOGGER,
    scopes: ScopeCatalog,
    credentials: Credentials,
    audit: AuditLog,
    users: ApplicationUsers,
  }),
  provide(
    ApplicationUsers,
    { args: DAEMON_ARGS, declared: DECLARED_MANAGEMENT, methods: ExtensionMethods },
    ({ args, declared, methods }) =>
      new ApplicationUsers({
        authenticators: () => methods.callable('authenticator').map(({ call }) => call),
        publicUrl: resolveManagement(args.management, declared).url,
        logger: args.logger,
      }),
  ),
  provide(
    ManagementServer,
    {
      args: DAEMON_ARGS,
      declared: DECLARED_MANAGEMENT,
      state: StateDirectory,
      identity: MemberIdentity,
      listeners: ListenerSet,
      lifecycle: DaemonState,
    },
    ({
      args: { management, virtualAddress, listenAddress, logger },
      declared,
      lifecycle,
      ...deps
    }) => {
      const settings = resolveManagement(management, declared);
      const server = new ManagementServer({
        ...deps,
        settings,
        virtualAddress,
        listenAddress,
        logger,
      });
      // Refresh the certificate, because a bootstrap, a join and a reset change the member's address and `certificates/`.
      lifecycle.onTransition(({ name }) => {
        if (name === 'ready' || name === 'not-initialised') void server.refreshCertificate();
      });
      return server;
    },
  ),
  provide(
    ACCEPTS_CREDENTIALS,
    { server: ManagementServer, modules: ModulesContainer },
    ({ server, modules }) =>
      server.isEnabled ||
      server.hasUsers ||
      declaredClasses(modules).some((type) => declaredScopesOf(type).length > 0),
  ),
  provide(
    Symbol('the warnings about ignored settings'),
    { args: DAEMON_ARGS, server: ManagementServer, virtualAddress: EffectiveVirtualAddress },
    ({ args, server, virtualAddress }) => {
      const ignored = allIgnoredSettings(args, server, virtualAddress.current);
      for (const { problem, repair } of ignored)
        args.logger.warn({ event: 'setting-ignored', problem, advice: repair });
      return ignored;
    },
  ),
];
