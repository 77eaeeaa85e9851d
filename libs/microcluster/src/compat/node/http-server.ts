/** Runs Node's HTTP server on connections that another server has accepted. */
import { IncomingMessage, createServer, type Server } from 'node:http';
import { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { requireApi } from '../require-api.js';

/**
 * Enforces the header and request timeouts of a server that never calls `listen()`. Node starts checking them on the
 * `listening` event, and stops when the server is closed.
 *
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if Node does not subscribe to that event
 */
export function enforceTimeouts(server: Server): void {
  const hasListener = server.emit('listening');
  requireApi(hasListener, 'Node.js', 'the listening handler of http.Server');
}

/**
 * Lets `predicate` decide which requests of `requestClass` are upgrades. Node's parser writes its own decision to the
 * private `upgrade` property, and reads it back after the headers. If it is true, the parser releases the socket.
 *
 * @param predicate its second argument is the parser's decision, which requires `Connection: Upgrade`
 */
export function overrideUpgrade<Request extends IncomingMessage & { parsedAsUpgrade: boolean }>(
  requestClass: { readonly prototype: Request },
  predicate: (request: Request, parsedAsUpgrade: boolean) => boolean,
): void {
  Object.defineProperty(requestClass.prototype, 'upgrade', {
    set(this: Request, value: boolean | null) {
      this.parsedAsUpgrade = value === true;
    },
    get(this: Request): boolean {
      return predicate(this, this.parsedAsUpgrade);
    },
  });
}

/** Tells llhttp that a message has no body, and that another protocol follows it. */
const STOP_PARSING = 2;

interface Parser {
  onIncoming: (request: IncomingMessage, keepAlive: boolean) => number;
}

/**
 * Makes the parser release the socket right after the headers of an upgrade. Without `Connection: Upgrade`, it would
 * parse the following bytes as a request. If the request announces a body, Node would emit a wrapper of the socket.
 */
export function releaseUpgradesAfterHeaders(server: Server): void {
  server.on('connection', (socket: Socket & { parser?: Parser | null }) => {
    const { parser } = socket;
    if (!parser) return;
    const { onIncoming } = parser;
    parser.onIncoming = (request, keepAlive) => {
      const result = onIncoming(request, keepAlive);
      return result === 0 && isUpgrade(request) ? STOP_PARSING : result;
    };
  });
}

/** Whether Node's parser has released the socket of `request`. */
export function isUpgrade(request: IncomingMessage): boolean {
  return Reflect.get(request, 'upgrade') === true;
}

/**
 * Calls `close` where Node would close the connection after its last response. Node does so through the socket's
 * `destroySoon()`. This cannot be checked without a real connection, so `lingering-close.spec.ts` verifies it.
 *
 * @param close its argument closes the connection as Node would
 */
export function interceptClose(socket: Socket, close: (closeNow: () => void) => void): void {
  socket.destroySoon = () => {
    close(() => Socket.prototype.destroySoon.call(socket));
  };
}

/**
 * Parses one request in memory to check {@link overrideUpgrade} and {@link releaseUpgradesAfterHeaders}. This also
 * checks that Node applies the server's request class to a connection from `emit('connection')`, for which it must set
 * `socket.server`.
 *
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if the request does not become an upgrade
 */
export function checkUpgradeOverride(): void {
  class ProbeRequest extends IncomingMessage {
    parsedAsUpgrade = false;
  }
  overrideUpgrade(ProbeRequest, () => true);
  let isUpgraded = false;
  const server = createServer({ IncomingMessage: ProbeRequest });
  server.on('upgrade', (_request, _socket, head) => {
    isUpgraded = String(head) === 'early';
  });
  releaseUpgradesAfterHeaders(server);
  // Like an accepted socket, it starts out belonging to another server.
  const socket = Object.assign(new PassThrough(), { server: createServer() });
  server.emit('connection', socket);
  socket.emit('data', Buffer.from('GET / HTTP/1.1\r\nHost: probe\r\nUpgrade: probe\r\n\r\nearly'));
  socket.destroy();
  requireApi(isUpgraded, 'Node.js', 'IncomingMessage.upgrade, socket.parser or socket.server');
}
