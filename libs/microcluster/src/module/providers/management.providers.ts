/** Providers of the management server and of authorization. */
import type { Provider } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { ApplicationUsers } from '../../http/authorization/application-users.js';
import { AuditLog } from '../../http/authorization/audit-log.js';
import { Authorizer } from '../../http/authorization/authorizer.js';
import { Credentials } from '../../http/authorization/credentials.js';
import { ListenerSet } from '../../http/listeners/listener-set.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { ExtensionMethods } from '../../operations/features/extension-methods.js';
import { ScopeCatalog } from '../../protocol/scopes.js';
import { allIgnoredSettings } from '../../settings/ignored-settings.js';
import { resolveManagement } from '../../settings/management-settings.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import { declaredManagement } from '../management.module.js';

export const MANAGEMENT_PROVIDERS: Provider[] = [
  {
    provide: ScopeCatalog,
    inject: [ModulesContainer],
    useFactory: (modules: ModulesContainer) =>
      new ScopeCatalog(...declaredManagement(modules).map(({ scopes }) => scopes)),
  },
  {
    provide: Authorizer,
    inject: [DAEMON_ARGS, ScopeCatalog, Credentials, AuditLog, ApplicationUsers],
    useFactory: (
      { logger }: ParsedDaemonArgs,
      scopes: ScopeCatalog,
      credentials: Credentials,
      audit: AuditLog,
      users: ApplicationUsers,
    ) => new Authorizer({ scopes, credentials, users, audit, logger }),
  },
  {
    provide: ApplicationUsers,
    inject: [DAEMON_ARGS, ModulesContainer, ExtensionMethods],
    useFactory: (args: ParsedDaemonArgs, modules: ModulesContainer, methods: ExtensionMethods) =>
      new ApplicationUsers({
        authenticators: () => methods.of('authenticator').map(({ call }) => call),
        publicUrl: resolveManagement(args.management, declaredManagement(modules)).url,
        logger: args.logger,
      }),
  },
  {
    provide: ManagementServer,
    inject: [
      DAEMON_ARGS,
      ModulesContainer,
      StateDirectory,
      MemberIdentity,
      ListenerSet,
      DaemonState,
    ],
    useFactory: (
      { management, logger }: ParsedDaemonArgs,
      modules: ModulesContainer,
      state: StateDirectory,
      identity: MemberIdentity,
      listeners: ListenerSet,
      life: DaemonState,
    ) => {
      const settings = resolveManagement(management, declaredManagement(modules));
      const server = new ManagementServer({ settings, state, identity, listeners, logger });
      // A bootstrap, a join and a reset change the member's address and the contents of `certificates/`.
      life.onTransition(({ name }) => {
        if (name === 'ready' || name === 'not-initialised') void server.refreshCertificate();
      });
      return server;
    },
  },
  {
    provide: Symbol('the warnings about ignored settings'),
    inject: [DAEMON_ARGS, ManagementServer],
    useFactory: (args: ParsedDaemonArgs, server: ManagementServer) => {
      const ignored = allIgnoredSettings(args, server);
      for (const { problem, repair } of ignored)
        args.logger.warn({ event: 'setting-ignored', problem, advice: repair });
      return ignored;
    },
  },
];
