/** Serves the requests of the management server. They never reach Fastify, a gateway or the database tunnel. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';
import { discardBody, respondWithError } from '../../protocol/raw-response.js';
import type { DaemonView } from '../access/daemon-view.js';
import { requestContext } from '../access/request-context.js';
import { isAllowedHost } from '../authorization/browser-checks.js';
import type { CoreRouter } from '../core-router/core-router.js';
import { listenerOf } from '../listeners/listener-identity.js';
import { recordRoute } from '../listeners/request-observer.js';
import { isCorePath, requestTarget } from '../listeners/request-target.js';
import { redirectToTls } from './redirect-to-tls.js';

/** The response of a `@ManagementFiles()` method. */
export interface ManagementFile {
  readonly body: Buffer | string;
  /** Include `Content-Type`. `Content-Security-Policy` and `Cache-Control` replace the server's strict defaults. */
  readonly headers: Readonly<Record<string, string>>;
  /** Default 200. */
  readonly status?: number;
}

/** What the daemon supplies to the dispatch. */
export interface ManagementSite {
  /** The DNS names that are valid in the Host header, in lowercase. */
  names(): readonly string[];
  /** Returns `undefined` if there is no such file. */
  file(request: {
    readonly path: string;
    readonly headers: IncomingHttpHeaders;
  }): Promise<ManagementFile | undefined>;
  onFileError(error: unknown): void;
}

/** There is no HSTS, which would keep a browser from accepting a self-signed certificate, and no CORS. */
const DEFAULT_HEADERS = new Map([
  ['Cache-Control', 'no-store'],
  ['Content-Security-Policy', "default-src 'none'; frame-ancestors 'none'"],
  ['Cross-Origin-Resource-Policy', 'same-origin'],
  ['Referrer-Policy', 'no-referrer'],
  ['X-Content-Type-Options', 'nosniff'],
]);

export class ManagementDispatch {
  /** Until the daemon sets it, there are no files, and only IP addresses are valid hosts. */
  site: ManagementSite | undefined;

  constructor(private readonly core: CoreRouter) {}

  serve(request: IncomingMessage, response: ServerResponse, view: DaemonView): void {
    for (const [name, value] of DEFAULT_HEADERS) response.setHeader(name, value);
    const target = requestTarget(request);
    const host = target.authority ?? request.headers.host;
    const names = this.site?.names() ?? [];
    if (listenerOf(request)?.redirectsToTls === true) redirectToTls(request, response, names);
    else if (!isAllowedHost(host, names)) {
      const error = new MicroclusterError('HOST_NOT_ALLOWED', { host: quoted(host ?? '') });
      if (request.headers.accept?.includes('text/html')) explainToBrowser(response, error);
      else respondWithError(response, error);
    } else if (isCorePath(target.path)) {
      void this.core.handle(request, response, target, requestContext(request), view);
    } else void this.serveFile(request, response, target.path);
  }

  private async serveFile(
    request: IncomingMessage,
    response: ServerResponse,
    path: string,
  ): Promise<void> {
    const { method, headers } = request;
    try {
      const isRead = (method === 'GET' || method === 'HEAD') && path.startsWith('/');
      const file = isRead ? await this.site?.file({ path, headers }) : undefined;
      if (file === undefined) {
        respondWithError(response, new MicroclusterError('NOT_FOUND', {}));
        return;
      }
      recordRoute(request, '/*');
      const { status = 200, body } = file;
      const length = Buffer.byteLength(body);
      for (const [name, value] of Object.entries(file.headers)) response.setHeader(name, value);
      if (status !== 304) response.setHeader('Content-Length', length);
      // Node omits the body in the response to a HEAD request.
      response.writeHead(status).end(body);
      discardBody(request);
    } catch (error) {
      this.site?.onFileError(error);
      // The client is not authenticated, so it does not get the error's message.
      const reason = 'Failed to serve the file; see the log of this member for details';
      respondWithError(response, new MicroclusterError('FAILED', { reason }));
    }
  }
}

/** A browser would show the envelope as raw JSON. */
function explainToBrowser(response: ServerResponse, { status, message }: MicroclusterError): void {
  const advice =
    'Open the console by its IP address. To use this name, install a certificate for it on the page Certificates.';
  response.writeHead(status, { 'Content-Type': 'text/plain; charset=utf-8' });
  response.end(`${message}.\n\n${advice}\n`);
  discardBody(response.req);
}
