import { Server, ServerResponse, createServer } from 'node:http';
import { TLSSocket } from 'node:tls';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ListenerSet } from '../../http/listeners/listener-set.js';
import { MicroclusterAdapter } from '../../http/routing/microcluster-adapter.js';
import { enforceTimeouts } from './http-server.js';

function incompatible(api: string): unknown {
  return expect.objectContaining({
    code: 'INCOMPATIBLE_DEPENDENCY',
    message: expect.stringContaining(api),
  });
}

/** Creates the listeners of a daemon while `owner[name]` is `value`. */
function startWith(owner: object, name: string, value: unknown): ListenerSet {
  const adapter = new MicroclusterAdapter();
  const original = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { configurable: true, writable: true, value });
  try {
    return new ListenerSet(adapter);
  } finally {
    if (original === undefined) Reflect.deleteProperty(owner, name);
    else Object.defineProperty(owner, name, original);
  }
}

/** A replacement for `Server.emit` that calls `change` once the server has set up a connection. */
function afterConnection(change: (socket: object) => void): unknown {
  const { emit } = Server.prototype;
  return function (this: Server, event: string, socket: object, ...rest: unknown[]): unknown {
    const result: unknown = Reflect.apply(emit, this, [event, socket, ...rest]);
    if (event === 'connection') change(socket);
    return result;
  };
}

describe('the check of private Node APIs', () => {
  it('passes on this version of Node', () => {
    expect(() => new ListenerSet(new MicroclusterAdapter())).not.toThrow();
  });

  it.each<[string, object, string, unknown]>([
    ['ServerResponse._header', ServerResponse.prototype, '_storeHeader', () => undefined],
    ['ServerResponse.assignSocket()', ServerResponse.prototype, 'assignSocket', undefined],
    ['ServerResponse.detachSocket()', ServerResponse.prototype, 'detachSocket', undefined],
    ['_tlsError', TLSSocket.prototype, '_tlsError', undefined],
    ['_tlsError', TLSSocket.prototype, '_tlsError', () => null],
  ])('fails if %s is missing or has changed', (api, owner, name, value) => {
    expect(() => startWith(owner, name, value)).toThrow(incompatible(api));
  });

  it('fails if Node does not set socket.server', () => {
    const emit = afterConnection((socket) => Reflect.set(socket, 'server', createServer()));
    expect(() => startWith(Server.prototype, 'emit', emit)).toThrow(incompatible('socket.server'));
  });

  it('fails if the parser does not read IncomingMessage.upgrade', () => {
    const emit = afterConnection((socket) => {
      const parser = Reflect.get(socket, 'parser');
      const { onIncoming } = parser;
      parser.onIncoming = (request: object, keepAlive: boolean): unknown =>
        onIncoming(Object.defineProperty(request, 'upgrade', { value: false }), keepAlive);
    });
    expect(() => startWith(Server.prototype, 'emit', emit)).toThrow(
      incompatible('IncomingMessage.upgrade'),
    );
  });

  it('fails if the listening event no longer starts the timeout checks', () => {
    const server = createServer().removeAllListeners('listening');
    onTestFinished(() => void server.close());
    expect(() => enforceTimeouts(server)).toThrow(incompatible('listening'));
  });
});
