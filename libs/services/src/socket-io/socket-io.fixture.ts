/** Three members with a Socket.IO server each, and real clients. */
import { once } from 'node:events';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { TestCluster } from '@microcluster/testing';
import { WebSocketGateway, WebSocketServer } from '@nestjs/websockets';
import { io } from 'socket.io-client';
import { onTestFinished } from 'vitest';
import { appModule } from '../services.fixture.js';
import { ClusterIoAdapter, ClusterSocketIoModule } from './index.js';

export async function startServers(options = {}) {
  @WebSocketGateway({ cleanupEmptyChildNamespaces: true, ...options })
  class Gateway {
    @WebSocketServer() server;
  }
  const addresses = [await freeAddress(), await freeAddress(), await freeAddress()];
  const warnings = [];
  const logger = { log() {}, error() {}, warn: (line) => warnings.push(line) };
  const cluster = await TestCluster.create(
    appModule(
      { imports: [ClusterSocketIoModule.forRoot()], providers: [Gateway] },
      { servers: { web: { public: true, tls: false } } },
    ),
    {
      heartbeatIntervalMs: 10_000,
      daemon: ({ number }) => ({
        logger,
        servers: { web: { serverConfig: { address: addresses[number - 1] } } },
      }),
      configure: (app) => void app.useWebSocketAdapter(new ClusterIoAdapter(app)),
    },
  );
  return {
    cluster,
    addresses,
    warnings,
    server: (number) => cluster.member(number).get(Gateway).server,
  };
}

/** Connects without retrying. The client records its events, and acknowledges each with its first argument. */
export async function connect(url: string, options = {}) {
  const client = io(`http://${url}`, {
    transports: ['websocket'],
    forceNew: true,
    reconnection: false,
    ...options,
  });
  onTestFinished(() => void client.close());
  const events = [];
  client.onAny((...event) => {
    if (typeof event.at(-1) === 'function') event.pop()(event[1]);
    events.push(event);
  });
  await new Promise<void>((resolve, reject) =>
    client.on('connect', resolve).on('connect_error', reject),
  );
  return Object.assign(client, { events });
}

/** Returns and clears the events of each client, after everything that `server` has sent has arrived. */
export async function eventsOf(server, clients) {
  const arrivals = clients.map((client) => once(client, 'end'));
  server.emit('end');
  await Promise.all(arrivals);
  return clients.map(({ events }) => events.splice(0).slice(0, -1));
}
