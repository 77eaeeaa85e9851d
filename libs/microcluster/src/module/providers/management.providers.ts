/** Providers of the management server and of authorization. */
import type { Provider } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { AuditLog } from '../../http/authorization/audit-log.js';
import { Authorizer } from '../../http/authorization/authorizer.js';
import { Credentials } from '../../http/authorization/credentials.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { ScopeCatalog } from '../../protocol/scopes.js';
import { resolveManagement } from '../../settings/management-settings.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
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
    inject: [DAEMON_ARGS, ScopeCatalog, Credentials, AuditLog],
    useFactory: (
      { logger }: ParsedDaemonArgs,
      scopes: ScopeCatalog,
      credentials: Credentials,
      audit: AuditLog,
    ) => new Authorizer({ scopes, credentials, audit, logger }),
  },
  {
    provide: ManagementServer,
    inject: [DAEMON_ARGS, ModulesContainer],
    useFactory: (args: ParsedDaemonArgs, modules: ModulesContainer) =>
      new ManagementServer(resolveManagement(args.management, declaredManagement(modules))),
  },
];
