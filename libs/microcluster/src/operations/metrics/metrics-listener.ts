/** A plain HTTP listener that serves only the metrics and the probes, without authentication. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { ListenOptions } from 'node:net';
import type { OnApplicationShutdown, OnModuleInit } from '@nestjs/common';
import { errorMessage } from '../../errors/causes.js';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { wrongMemberError } from '../../http/access/forwarding.js';
import type { InheritedSockets } from '../../http/listeners/inherited-sockets.js';
import { listenOptionsOf } from '../../http/listeners/listen-address.js';
import { serveInOrder } from '../../http/listeners/pipelining.js';
import { requestTarget } from '../../http/listeners/request-target.js';
import { Address } from '../../protocol/address.js';
import type { Metrics } from './metrics.js';

/** The name of this listener's socket among the inherited sockets. */
const NAME = 'metrics';
/** Prometheus's default scrape path. */
const PATH = '/metrics';
/** There are few scrapers. The limit stops a client from exhausting the daemon's file descriptors. */
const MAX_CONNECTIONS = 64;
const REQUEST_TIMEOUT_MS = 10_000;

/** A health check, which must not reject. */
export type Probe = () => Promise<{ readonly status: 'ok' | 'failed' }>;

/** Opens before the daemon starts, so that startup can be monitored, and closes last. */
export class MetricsListener implements OnModuleInit, OnApplicationShutdown {
  private server: Server | undefined;

  /**
   * @param address `ip:port`, or `undefined` to disable the listener
   * @param probes the health checks by path. One with a query takes precedence.
   * @param inherited existing listening sockets, one of which may already be bound to the address
   */
  constructor(
    private readonly address: string | undefined,
    private readonly metrics: Metrics,
    private readonly probes: ReadonlyMap<string, Probe>,
    private readonly inherited: Pick<InheritedSockets, 'descriptorFor'>,
    private readonly logger: EventLogger,
    private readonly identity: { readonly name: string },
  ) {}

  /** The bound address; `undefined` while the listener is closed. */
  get boundAddress(): string | undefined {
    const bound = this.server?.address();
    if (bound === null || bound === undefined || typeof bound === 'string') return undefined;
    const host = bound.family === 'IPv6' ? `[${bound.address}]` : bound.address;
    return `${host}:${bound.port}`;
  }

  /** @throws MicroclusterError `METRICS_LISTEN_FAILED` */
  async onModuleInit(): Promise<void> {
    if (this.address === undefined) return;
    const server = createServer(
      {
        headersTimeout: REQUEST_TIMEOUT_MS,
        requestTimeout: REQUEST_TIMEOUT_MS,
        maxHeaderSize: 8 * 1024,
      },
      serveInOrder((request, response) => void this.respond(request, response)),
    );
    server.maxConnections = MAX_CONNECTIONS;
    try {
      const listenOptions = this.listenOptionsFor(Address.parse(this.address));
      await once(server.listen(listenOptions), 'listening');
    } catch (cause) {
      const reason = errorMessage(cause);
      throw new MicroclusterError(
        'METRICS_LISTEN_FAILED',
        { address: this.address, reason },
        { cause },
      );
    }
    server.on('error', () => {
      // Ignore a failure to accept one connection, for example without free file descriptors. The others are not affected.
    });
    this.server = server;
    this.logger.log({ event: 'metrics-listener-opened', address: this.boundAddress });
  }

  async onApplicationShutdown(): Promise<void> {
    const { server } = this;
    this.server = undefined;
    if (server === undefined) return;
    await new Promise<void>((resolve) => {
      server.close(() => resolve());
      server.closeAllConnections();
    });
  }

  private listenOptionsFor(address: Address): ListenOptions & { readonly fd?: number } {
    const fd = this.inherited.descriptorFor(
      NAME,
      (bound) => Address.tryParse(bound)?.covers(address) === true,
    );
    return fd === undefined ? listenOptionsOf(address) : { fd };
  }

  private async respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { path, query } = requestTarget(request);
    const probe = this.probes.get(request.url ?? '') ?? this.probes.get(path);
    if (path !== PATH && probe === undefined) return end(response, 404, 'not found\n');
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      response.setHeader('Allow', 'GET, HEAD');
      return end(response, 405, 'method not allowed\n');
    }
    const error = wrongMemberError(query, this.identity.name);
    if (error !== undefined) return end(response, 400, `${error.message}\n`);
    if (probe !== undefined) {
      const { status } = await probe();
      return end(response, status === 'ok' ? 200 : 503, `${status}\n`);
    }
    try {
      end(response, 200, await this.metrics.text(), this.metrics.contentType);
    } catch (error) {
      this.logger.error({ event: 'metrics-failed', error });
      end(response, 500, 'the metrics could not be collected\n');
    }
  }
}

function end(response: ServerResponse, status: number, text: string, type = 'text/plain'): void {
  response.writeHead(status, {
    'Content-Type': type,
    'Content-Length': Buffer.byteLength(text),
    'X-Content-Type-Options': 'nosniff',
  });
  // Node omits the body in the response to a HEAD request.
  response.end(text);
}
