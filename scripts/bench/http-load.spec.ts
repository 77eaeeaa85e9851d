/** The HTTP load generator against servers that disconnect. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { generateKeyPair } from '../../libs/microcluster/src/state/certificates/generate.js';
import { underRequests } from './http-load.mjs';

async function listen() {
  const server = createServer({ pauseOnConnect: true });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const accepted = once(server, 'connection').then(([socket]): Socket => socket);
  return { at: { host: '127.0.0.1', port }, accepted };
}

it('counts a connection that closes while another is still opening as a failure', async () => {
  const { certificate: cert, privateKey: key } = await generateKeyPair({ commonName: 'slow' });
  const [fast, slow] = await Promise.all([listen(), listen()]);
  const subject = { at: [{ ...fast.at, isPlain: true }, slow.at], path: '/', pids: [] };
  const figures = underRequests(subject, { workers: 2, durationMs: 60_000 });

  await once((await fast.accepted).resume().end(), 'close');
  const secure = new TLSSocket(await slow.accepted, { isServer: true, cert, key });
  secure.once('data', () => secure.end());

  await expect(figures).resolves.toMatchObject({ failed: 2 });
});
