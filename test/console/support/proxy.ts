/** A reverse proxy that serves a member's console below a path prefix, and records every response. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { request } from 'node:https';
import type { AddressInfo } from 'node:net';

const PREFIX = '/tools/cluster/';

export interface Exchange {
  /** Without the prefix. */
  readonly path: string;
  readonly status: number;
  /** The headers and the uncompressed body. It grows while a stream is open. */
  text: string;
  isOpen: boolean;
}

export class RecordingProxy implements AsyncDisposable {
  readonly exchanges: Exchange[] = [];
  /** The requests that were not below the prefix. */
  readonly strayRequests: string[] = [];
  /** If it is set, every request needs this header `Authorization`. */
  basicLogin: string | undefined;
  private readonly server: Server;

  private constructor(target: string) {
    this.server = createServer((incoming, outgoing) => {
      const { url = '', method } = incoming;
      if (!url.startsWith(PREFIX)) {
        this.strayRequests.push(url);
        outgoing.writeHead(404).end();
        return;
      }
      if (this.basicLogin !== undefined && incoming.headers.authorization !== this.basicLogin) {
        outgoing.writeHead(401, { 'www-authenticate': 'Basic' }).end('<h1>Unauthorized</h1>');
        return;
      }
      const path = url.slice(PREFIX.length - 1);
      const headers = { ...incoming.headers, 'accept-encoding': 'identity' };
      const options = { path, method, headers, rejectUnauthorized: false, agent: false };
      const upstream = request(target, options, (response) => {
        const status = response.statusCode ?? 502;
        const exchange = { path, status, text: response.rawHeaders.join('\n'), isOpen: true };
        this.exchanges.push(exchange);
        outgoing.writeHead(status, response.headers).flushHeaders();
        response.on('data', (chunk: Buffer) => (exchange.text += chunk.toString()));
        response.on('close', () => (exchange.isOpen = false));
        response.on('error', () => outgoing.destroy()).pipe(outgoing);
      });
      outgoing.on('close', () => upstream.destroy());
      incoming.pipe(upstream.on('error', () => outgoing.destroy()));
    });
  }

  /** @param target the URL of a member's console */
  static async start(target: string): Promise<RecordingProxy> {
    const proxy = new RecordingProxy(target);
    await once(proxy.server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}${PREFIX}`;
  }

  /** The event streams that are open now. */
  get streams(): Exchange[] {
    return this.exchanges.filter(({ path, isOpen }) => isOpen && path === '/core/1.0/events');
  }

  /** A member's login link, with the address of the proxy. */
  relocate(link: string): string {
    return this.url + new URL(link).hash;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.server.close().closeAllConnections();
    await once(this.server, 'close');
  }
}
