/** A link in a cluster of fifty, and the real receiver. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { InboundLinks } from './inbound-links.js';
import { OutboundLink } from './outbound-link.js';

async function openLink(pingIntervalMs: number) {
  const received: string[] = [];
  const inbound = new InboundLinks({
    onMessage: (_from, topic) => received.push(topic),
    onGap: () => received.push('gap'),
  });
  const { signal: draining } = new AbortController();
  const server = createServer().listen(0, '127.0.0.1');
  server.on('upgrade', (request, socket, head) =>
    inbound.accept({ request, socket, head, draining } as never, { name: 'm1' } as never),
  );
  await once(server, 'listening');
  const network = { isDown: false, sockets: [] as Socket[] };
  const link = new OutboundLink({
    address: 'm2',
    members: () => 50,
    pingIntervalMs,
    async connect() {
      if (network.isDown) throw new Error('unreachable');
      const socket = connect(Object(server.address()).port, '127.0.0.1');
      network.sockets.push(socket);
      await once(socket, 'connect');
      return socket;
    },
  });
  onTestFinished(async () => {
    await link.close();
    server.close();
  });
  const send = (topic: string) => new Promise((resolve) => link.send(topic, Buffer.of(0), resolve));
  return { link, network, received, send };
}

it('is connected only while it has messages, and loses none by that', async () => {
  const { link, network, received, send } = await openLink(20);
  expect(link.state).toBe('idle');

  for (const topic of ['first', 'second']) {
    expect(await send(topic)).toBe('sent');
    await expect.poll(() => link.state, { timeout: 30_000 }).toBe('idle');
  }

  expect(received).toEqual(['first', 'second']);
  expect(network.sockets).toHaveLength(2);
});

it('reconnects without a further message to report one that it has dropped', async () => {
  const { link, network, received, send } = await openLink(20);
  network.isDown = true;
  expect(await send('lost')).toBe('unreachable');
  expect(link.state).toBe('unreachable');

  network.isDown = false;

  await expect.poll(() => received, { timeout: 30_000 }).toEqual(['gap']);
});
