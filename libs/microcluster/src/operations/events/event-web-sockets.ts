/** Streams events over a WebSocket, as one JSON text message per event. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { WebSocketServer, type WebSocket } from 'ws';
import { serializeEvent, type EventSink } from './event-streams.js';

/** The close code for a daemon or listener that is shutting down (RFC 6455, 7.4.1). */
const GOING_AWAY = 1001;
/** Clients are not expected to send messages. */
const MAX_MESSAGE_BYTES = 1024;

/** Upgrades requests that have already passed the access checks. */
export class EventWebSockets {
  private readonly server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: MAX_MESSAGE_BYTES,
  });

  /**
   * Completes the handshake. An invalid handshake gets a 400 or 426 response.
   *
   * @param onOpen called with the client's sink, and a signal that aborts when the client disconnects
   */
  accept(
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
    onOpen: (sink: EventSink, disconnected: AbortSignal) => void,
  ): void {
    this.server.handleUpgrade(request, socket, head, (client) => {
      const disconnected = new AbortController();
      client.on('close', () => disconnected.abort());
      client.on('error', () => client.terminate());
      onOpen(sinkOf(client), disconnected.signal);
    });
  }
}

function sinkOf(client: WebSocket): EventSink {
  let isAlive = true;
  client.on('pong', () => {
    isAlive = true;
  });
  const send = (text: string) =>
    new Promise<void>((resolve, reject) => {
      client.send(text, (error) => (error ? reject(error) : resolve()));
    });
  return {
    async send(item) {
      if (item !== 'idle') return send(serializeEvent(item));
      // A client that did not respond to the last ping has disconnected without closing the socket.
      if (!isAlive) throw new Error('The client does not respond to pings');
      isAlive = false;
      client.ping();
    },
    end: () => client.close(GOING_AWAY, 'This listener is closing'),
    destroy: () => client.terminate(),
  };
}
