import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { SocketQueue } from './socket-queue.js';

async function connectedPair(): Promise<{ client: Socket; accepted: Socket }> {
  const server = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect(Object(server.address()).port, '127.0.0.1');
  const [accepted] = await once(server, 'connection');
  server.close();
  onTestFinished(() => void [client.destroy(), accepted.destroy()]);
  return { client, accepted };
}

it('sends one socket at a time with all its bytes, the newest first, and none whose client has left', async () => {
  const sent: string[] = [];
  let done = () => {};
  const queue = new SocketQueue((_socket, head, next) => {
    sent.push(String(head));
    done = next;
  });
  const [a, b, c, d] = await Promise.all([
    connectedPair(),
    connectedPair(),
    connectedPair(),
    connectedPair(),
  ]);
  for (const [name, { accepted }] of Object.entries({ a, b, c, d }))
    queue.add(accepted, Buffer.from(name));
  b.client.write('+');
  c.client.destroy();
  await expect.poll(() => [b.accepted.readableLength, c.accepted.destroyed]).toEqual([1, true]);
  b.client.write('-');
  await expect.poll(() => b.accepted.readableLength).toBe(2);
  expect(sent).toEqual(['a']);

  done();
  done();
  done();

  expect(sent).toEqual(['a', 'd', 'b+-']);
});
