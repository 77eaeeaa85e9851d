/** The interfaces through which listeners pass requests to the adapter. */
import type { IncomingMessage, Server, ServerOptions, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';

/**
 * The HTTP server that Fastify and Nest regard as the application's. It does not listen. It emits the events of all
 * public listeners, so that its subscribers (gateways, Socket.IO, plugins) work as in any Nest application.
 */
export interface ApplicationServer {
  readonly http: Server;
  /** The options that it was created with. */
  readonly options: ServerOptions;
}

/** Receives the requests of a listener. */
export interface RequestSink {
  dispatch(request: IncomingMessage, response: ServerResponse): void;
  dispatchUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void;
}

/** The part of the adapter that listeners use. */
export interface ListenerAdapter extends RequestSink {
  /** The server whose settings public listeners copy. */
  readonly application: ApplicationServer;
}
