/** Dialing a Go member that responds slowly, or not at all. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer, type TLSSocket } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { freeAddress } from '../free-address.js';
import { selfSigned } from './certificates.fixture.js';
import { dialTunnel } from './dial.js';
import { UPGRADE_ACCEPTED } from './upgrade.js';

it('rejects immediately when canceled, but closes the socket only after the response', async () => {
  const identity = selfSigned('cluster.test');
  const { certificate: cert, privateKey: key } = identity;
  const server = createServer({ cert, key, ALPNProtocols: ['http/1.1'] });
  const requested = new Promise<TLSSocket>((resolve) => {
    server.once('secureConnection', (socket) => socket.once('data', () => resolve(socket)));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const bound = server.address();
  if (bound === null || typeof bound === 'string') throw new Error('the server has no port');
  const { port }: AddressInfo = bound;
  const cancel = new AbortController();
  const dialing = dialTunnel({
    address: `127.0.0.1:${port}`,
    identity,
    trusted: identity.certificate,
    signal: cancel.signal,
  });

  const socket = await requested;
  cancel.abort();
  await expect(dialing).rejects.toMatchObject({ code: 'ABORTED' });
  let isOver = false;
  const over = once(socket, 'close').then(() => (isOver = true));
  // Allows enough event loop turns for a disconnect to arrive.
  for (let turn = 0; turn < 20; turn += 1) await new Promise((resolve) => setImmediate(resolve));
  expect(isOver).toBe(false);
  socket.resume().write(UPGRADE_ACCEPTED);
  await over;
  server.close();
});

it('rejects if the peer ends the connection instead of responding', async () => {
  const identity = selfSigned('cluster.test');
  const { certificate: cert, privateKey: key } = identity;
  const server = createServer({ cert, key }, (socket) => socket.once('data', () => socket.end()));
  onTestFinished(() => void server.close());
  const address = await freeAddress();
  await once(server.listen(Number(address.split(':')[1]), '127.0.0.1'), 'listening');
  const { signal } = new AbortController();

  const dialing = dialTunnel({ address, identity, trusted: cert, signal });

  await expect(dialing).rejects.toThrow('the peer closed it before responding');
});
