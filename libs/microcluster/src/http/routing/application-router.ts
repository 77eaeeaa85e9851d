/** Fastify's router, which serves the application's routes once Nest has registered them and all plugins are loaded. */
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { Logger } from '@nestjs/common';
import type { FastifyInstance } from 'fastify';
import { MicroclusterError } from '../../errors/microcluster-error.js';

/** Sends the response for a request that cannot be routed. */
export type ErrorResponder = (response: ServerResponse, error: unknown) => unknown;

/** `fastify.ready()` freezes the router, so it must not be called before Nest has registered its last handler. */
export class ApplicationRouter {
  private readonly logger = new Logger('MicroclusterAdapter');
  private hasAllRoutes = false;
  private loading: Promise<void> | undefined;
  /** Whether all plugins are loaded. */
  isReady = false;
  /** Whether the application has been closed. The Core API continues to respond. */
  isClosed = false;

  constructor(
    private readonly instance: Pick<FastifyInstance, 'ready'>,
    /** Fastify's request handler. Call it directly only when the router is ready. */
    readonly handler: RequestListener,
  ) {}

  /** Whether Nest has registered all routes, and the next request must wait for {@link load}. */
  get needsLoading(): boolean {
    return !this.isReady && this.hasAllRoutes;
  }

  /** Records that Nest has registered its last handler. */
  markRoutesRegistered(): void {
    this.hasAllRoutes = true;
  }

  /**
   * Loads the plugins and their routes. Idempotent.
   *
   * @throws MicroclusterError `APPLICATION_INCOMPLETE` if a plugin fails to load
   */
  async load(): Promise<void> {
    this.loading ??= this.loadPlugins();
    await this.loading;
    this.isReady = true;
  }

  /** Routes a request. The first request loads the plugins, if nothing else has. */
  route(
    request: IncomingMessage,
    response: ServerResponse,
    respondWithError: ErrorResponder,
  ): void {
    if (this.isReady) {
      this.handler(request, response);
    } else if (this.hasAllRoutes) {
      void this.afterLoading(
        () => this.handler(request, response),
        (error) => respondWithError(response, error),
      );
    } else respondWithError(response, new MicroclusterError('NOT_READY', {}));
  }

  /** Runs `action` after {@link load}, and calls `onError` if either fails. */
  async afterLoading(action: () => void, onError: (error: unknown) => unknown): Promise<void> {
    try {
      await this.load();
      action();
    } catch (error) {
      onError(error);
    }
  }

  private async loadPlugins(): Promise<void> {
    try {
      await this.instance.ready();
    } catch (cause) {
      this.logger.error(cause);
      throw new MicroclusterError('APPLICATION_INCOMPLETE', {}, { cause });
    }
  }
}
