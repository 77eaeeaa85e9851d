/** Serves OpenAPI documents on the listeners that the application selects. */
import type { INestApplication } from '@nestjs/common';
import { checkApplicationContainer } from '../../compat/nest/container.js';
import { MANAGEMENT_LISTENER } from '../../http/access/listener-names.js';
import { adapterOfApplication } from './adapter-of-application.js';
import { openApiDocument, type OpenApiDocumentOptions } from './describe-listener.js';

/** Where the documents are served, and to whom. */
export interface ServeOpenApiOptions extends OpenApiDocumentOptions {
  /** The listeners that serve their own document: `unix`, `core`, `pre-init`, or names of additional servers. */
  readonly listeners: readonly string[];
  /** Default `/openapi.json`. */
  readonly path?: string;
  /** Whether to also serve the document to clients without a trusted certificate. Default `false`. */
  readonly allowUntrusted?: boolean;
}

/**
 * Serves the document of each selected listener on that listener. A document is generated on its first request.
 *
 * @param app an application that is not initialized yet
 * @throws TypeError for an unknown listener
 * @throws MicroclusterError `RESERVED_PATH` for a path under `/core`
 * @example
 * await runDaemon(AppModule, {
 *   configure: (app) => serveOpenApi(app, { listeners: ['unix', 'core'] }),
 * });
 */
export function serveOpenApi(app: INestApplication, options: ServeOpenApiOptions): void {
  const { listeners, path = '/openapi.json', allowUntrusted = false, ...described } = options;
  if (listeners.length === 0) {
    throw new TypeError('serveOpenApi() needs at least one listener, such as "unix"');
  }
  if (listeners.includes(MANAGEMENT_LISTENER)) {
    throw new TypeError(
      'The management server serves only routes with a scope. Return openApiDocument() from a @ManagementRoute()',
    );
  }
  const adapter = adapterOfApplication(app, listeners);
  // Check now, because documents are generated on the first request, which is too late to learn of an incompatible Nest.
  checkApplicationContainer(app);
  const documents = new Map<string, string>();
  adapter.serveJson({
    path,
    rule: {
      listeners: [...listeners],
      allowUntrusted,
      // Serve it before initialization, because it has no cluster data, and a client may be generated before the
      // cluster exists.
      allowedBeforeInit: true,
      allowedDuringShutdown: false,
      proxyTarget: false,
    },
    json: (listener) => {
      const cached = documents.get(listener);
      if (cached !== undefined) return cached;
      const text = JSON.stringify(openApiDocument(app, listener, described));
      documents.set(listener, text);
      return text;
    },
  });
}
