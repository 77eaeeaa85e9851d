import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { DatabaseChild } from './database-child.js';

const closing: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close();
});

it('closes sockets that are still in transit when the process dies', async () => {
  const child = DatabaseChild.spawn();
  closing.push(() => child.kill());
  const accepted: Socket[] = [];
  const server = createServer({ pauseOnConnect: true }, (socket) => accepted.push(socket));
  closing.push(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const dialed = [1, 2, 3].map(() => connect(port, '127.0.0.1').resume());
  closing.push(() => dialed.map((socket) => socket.destroy()));
  const ended = dialed.map((socket) =>
    once(
      socket.on('error', () => undefined),
      'close',
    ),
  );
  while (accepted.length < dialed.length) await once(server, 'connection');

  // The stopped process acknowledges none of the sockets.
  if (child.pid === undefined) throw new Error('no process');
  process.kill(child.pid, 'SIGSTOP');
  for (const socket of accepted) child.sendSocket(socket, Buffer.alloc(0));
  child.kill();

  await child.exited;
  await Promise.all(ended);
  expect(dialed.map(({ closed }) => closed)).toEqual([true, true, true]);
});
