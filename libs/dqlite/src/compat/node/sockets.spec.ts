import { once } from 'node:events';
import { connect, createServer, Socket, type AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { checkSocketApi, detachSocket, socketFromDescriptor } from './sockets.js';

function changed(change: (socket: Socket) => unknown): (fd: number) => Socket {
  return (fd) => {
    const socket = socketFromDescriptor(fd);
    change(socket);
    return socket;
  };
}

describe('checkSocketApi', () => {
  it('accepts the running version of Node.js', () => {
    expect(() => checkSocketApi()).not.toThrow();
  });

  it.each([
    [
      'socket._handle',
      changed((socket) => Object.assign(Reflect.get(socket, '_handle'), { readStop: undefined })),
    ],
    ['socket.server', changed((socket) => Reflect.deleteProperty(socket, 'server'))],
    ['manualStart', (fd: number) => new Socket({ fd, readable: true, writable: true })],
  ])('fails if %s has changed', (api, open) => {
    expect(() => checkSocketApi(open)).toThrow(
      expect.objectContaining({
        code: 'INCOMPATIBLE_DEPENDENCY',
        message: expect.stringContaining(api),
      }),
    );
  });
});

describe('detachSocket', () => {
  it('returns the handle of an open socket, and none once it is closed', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
    onTestFinished(() => void client.destroy());
    const [socket] = await once(server, 'connection');

    expect(detachSocket(socket)).toBeDefined();
    expect(socket.server).toBeNull();
    socket.destroy();
    expect(detachSocket(socket)).toBeUndefined();
  });
});
