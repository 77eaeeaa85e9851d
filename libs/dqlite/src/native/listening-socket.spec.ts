import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { expect, it } from 'vitest';
import { freeAddress } from '../free-address.js';
import { inspectListener } from './descriptors.js';
import { ListeningSocket } from './listening-socket.fixture.js';

it('listens on a free port that has a connection in TIME_WAIT', async () => {
  const address = await freeAddress();
  const port = Number(address.split(':')[1]);
  // The side that closes first enters TIME_WAIT.
  const earlier = createServer((socket) => socket.end()).listen(port, '127.0.0.1');
  await once(earlier, 'listening');
  await once(connect(port, '127.0.0.1').resume(), 'close');
  await once(earlier.close(), 'close');

  using socket = new ListeningSocket(address);

  expect(inspectListener(socket.descriptor)).toBe(address);
});

it('reports EADDRINUSE if the port is in use', async () => {
  using first = new ListeningSocket(await freeAddress());
  expect(() => new ListeningSocket(first.address)).toThrow('EADDRINUSE');
});
