/** Connects authorization, the host names and the static files of the management server to the adapter. */
import { Inject, Injectable } from '@nestjs/common';
import { DiscoveryService, ModulesContainer } from '@nestjs/core';
import { ConfigurationError } from '../errors/expected-failure.js';
import { MANAGEMENT_LISTENER } from '../http/access/listener-names.js';
import { Authorizer } from '../http/authorization/authorizer.js';
import { protectRoutes } from '../http/routing/protect-routes.js';
import { declaredScopesOf, documentScopes } from '../http/routing/require-scope.js';
import type { ManagementFile } from '../http/routing/management-dispatch.js';
import type { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { ManagementServer } from '../http/servers/management-server.js';
import { ExtensionMethods } from '../extension-api/extension-methods.js';
import { ScopeCatalog } from '../protocol/scopes.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../settings/parse-daemon-args.js';
import { applicationClasses, controllersIn } from './application-classes.js';

@Injectable()
export class ManagementBinder {
  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly server: ManagementServer,
    private readonly authorizer: Authorizer,
    private readonly scopes: ScopeCatalog,
    private readonly methods: ExtensionMethods,
    private readonly modules: ModulesContainer,
    private readonly discovery: DiscoveryService,
  ) {
    // An application may generate its OpenAPI document before it is initialized.
    for (const controller of controllersIn(discovery)) documentScopes(controller);
  }

  /**
   * Call it after all routes have been added.
   *
   * @throws TypeError if a route has an undeclared scope, or if `@RequireScope()` would protect nothing
   */
  bind(adapter: MicroclusterAdapter): void {
    for (const { method, path, scope = '' } of adapter.servedOn(MANAGEMENT_LISTENER).core) {
      this.scopes.requireDeclared(scope, `The route ${method} ${path}`);
    }
    this.checkRequiredScopes();
    protectRoutes(adapter.getInstance(), {
      controllers: controllersIn(this.discovery),
      authorizer: this.authorizer,
    });
    const sources = this.methods.of('management-files');
    adapter.serveManagement(this.authorizer, {
      names: () => this.server.names,
      file: async (request) => {
        for (const { call } of sources) {
          const file = await call(request);
          if (file !== undefined) return file as ManagementFile;
        }
        return undefined;
      },
      onFileError: (error) => this.args.logger.error({ event: 'management-file-failed', error }),
    });
  }

  private checkRequiredScopes(): void {
    const controllers = new Set(controllersIn(this.discovery));
    for (const type of applicationClasses(this.modules, this.discovery)) {
      for (const { scope, where, isRoute, isLost } of declaredScopesOf(type)) {
        if (!isRoute || !controllers.has(type)) {
          throw new ConfigurationError(
            `@RequireScope() on ${where} would protect nothing. Put it on a controller, or on a method with a route such as @Get()`,
          );
        }
        if (isLost) {
          throw new ConfigurationError(
            `${where} has lost its @RequireScope(). Repeat it on a method that overrides another, and put it above a decorator that wraps the method`,
          );
        }
        this.scopes.requireDeclared(scope, `@RequireScope() on ${where}`);
      }
    }
  }
}
