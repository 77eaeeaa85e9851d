/** The throttler, the cache and Socket.IO, each with its real Nest module, on three members. */
import { once } from 'node:events';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { ClusterBus } from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { CACHE_MANAGER, CacheModule } from '@nestjs/cache-manager';
import { Controller, Get, UseGuards } from '@nestjs/common';
import { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';
import { SubscribeMessage, WebSocketGateway, WebSocketServer } from '@nestjs/websockets';
import { io } from 'socket.io-client';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ClusterCacheModule, ClusterCacheStore } from './cache/index.js';
import { appModule, captureLog, deferred, of } from './services.fixture.js';
import { ClusterIoAdapter, ClusterSocketIoModule } from './socket-io/index.js';
import { ClusterThrottlerModule, ClusterThrottlerStorage } from './throttler/index.js';

@Controller('limited')
@UseGuards(ThrottlerGuard)
class LimitedController {
  @Get()
  get() {}
}

@WebSocketGateway({ namespace: 'chat' })
class ChatGateway {
  @WebSocketServer() server;

  @SubscribeMessage('join')
  async join(socket, room) {
    await socket.join(room);
    return 'joined';
  }
}

let cluster;
let addresses;

beforeAll(async () => {
  addresses = [await freeAddress(), await freeAddress(), await freeAddress()];
  const metadata = {
    imports: [
      ClusterThrottlerModule.forRoot(),
      ThrottlerModule.forRootAsync({
        inject: [ClusterThrottlerStorage],
        useFactory: (storage) => ({ throttlers: [{ ttl: 600_000, limit: 20 }], storage }),
      }),
      ClusterCacheModule.forRoot({ maxBytes: 10_000 }),
      CacheModule.registerAsync({
        inject: [ClusterCacheStore],
        useFactory: (store) => ({ stores: [store] }),
      }),
      ClusterSocketIoModule.forRoot(),
    ],
    controllers: [LimitedController],
    providers: [ChatGateway],
  };
  cluster = await TestCluster.create(
    appModule(metadata, { servers: { web: { public: true, tls: false } } }),
    {
      network: true,
      daemon: ({ number }) => ({
        servers: { web: { serverConfig: { address: addresses[number - 1] } } },
      }),
      configure: (app) => void app.useWebSocketAdapter(new ClusterIoAdapter(app)),
    },
  );
});
afterAll(() => cluster?.close());

/** Resolves when the other members have everything that `member` has sent. The bus keeps each sender's order. */
async function delivered(member) {
  const arrivals = cluster.members.map((other) => {
    const arrived = deferred();
    return arrived.then(other.get(ClusterBus).on('marker', () => arrived.resolve()));
  });
  await new Promise(setImmediate);
  member.get(ClusterBus).emit('marker');
  await Promise.all(arrivals);
}

const caches = () => cluster.members.map((member) => member.get(CACHE_MANAGER));
const cached = (key) => Promise.all(caches().map((cache) => cache.get(key)));

it('applies one rate limit to the requests of all members', async () => {
  const statuses = [];
  for (let at = 0; at < 30; at += 1) {
    statuses.push((await fetch(`http://${addresses[at % 3]}/limited`)).status);
    await delivered(cluster.members[at % 3]);
  }
  expect(statuses).toEqual([...Array(20).fill(200), ...Array(10).fill(429)]);
});

it('keeps equal cache entries on all members, and removes those that another member changes', async () => {
  const change = async (at, how) => {
    await how(caches()[at]);
    await delivered(cluster.members[at]);
  };
  const fill = async () => {
    for (const at of [0, 1, 2])
      await change(at, (cache) => cache.set('price', { cents: 1 }, 600_000));
    expect(await cached('price')).toEqual([{ cents: 1 }, { cents: 1 }, { cents: 1 }]);
  };
  await fill();
  await change(0, (cache) => cache.set('price', { cents: 2 }));
  expect(await cached('price')).toEqual([{ cents: 2 }, undefined, undefined]);
  for (const how of [
    (cache) => cache.del('price'),
    (cache) => cache.clear(),
    (cache) => cache.set('price', 'x'.repeat(10_000)),
  ]) {
    await fill();
    await change(1, how);
    expect(await cached('price')).toEqual([undefined, undefined, undefined]);
  }
});

it('broadcasts to the rooms of all members, with binary data and acknowledgments', async () => {
  const log = captureLog();
  const clients = addresses.map((address) =>
    io(`http://${address}/chat`, { transports: ['websocket'] }),
  );
  onTestFinished(() => clients.forEach((client) => client.close()));
  await Promise.all(
    clients.map((client, at) => client.emitWithAck('join', at === 1 ? 'other' : 'room')),
  );
  const { server } = cluster.member(1).get(ChatGateway);
  await expect.poll(async () => (await server.in('room').fetchSockets()).length).toBe(2);

  const received = Promise.all(clients.map((client) => once(client, 'news')));
  server.to('room').emit('news', { bytes: Buffer.from('a'), at: new Date(0) });
  server.emit('news', 'for all');
  const news = { bytes: Buffer.from('a'), at: '1970-01-01T00:00:00.000Z' };
  expect(await received).toEqual([[news], ['for all'], [news]]);

  clients.forEach((client, at) => client.on('ask', (acknowledge) => acknowledge(at)));
  await expect.poll(() => server.adapter.serverCount()).toBe(3);
  expect((await server.timeout(60_000).emitWithAck('ask')).toSorted()).toEqual([0, 1, 2]);

  expect(log).toEqual([]);
});

it('clears the caches after lost messages, and tells the doctor', async () => {
  await caches()[0].set('price', 1, 600_000);
  await cluster.kill(3);
  await expect.poll(() => cluster.member(1).get(CACHE_MANAGER).get('price')).toBeUndefined();
  await expect
    .poll(async () =>
      (await of(cluster.member(1)).findings())
        .map(({ check, problem }) => `${check}: ${problem.split(',')[0]}`)
        .toSorted(),
    )
    .toEqual(
      ['cache', 'socket.io', 'throttler'].map(
        (check) => `${check}: Messages from n1 do not reach n3`,
      ),
    );
});
