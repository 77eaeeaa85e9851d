/** Uses the compiled recipes as a user and as an API token that have the same name, and prints the results. */
import { once } from 'node:events';
import { freeAddress } from '@microcluster/dqlite/free-address';
import {
  actorOf,
  CurrentActor,
  MicroclusterModule,
  RequireScope,
  UserLogins,
} from '@microcluster/nest';
import { ClusterThrottlerModule, ClusterThrottlerStorage } from '@microcluster/services/throttler';
import { TestCluster } from '@microcluster/testing';
import { CacheInterceptor, CacheModule } from '@nestjs/cache-manager';
import { Controller, Get, Module, Post, UseInterceptors } from '@nestjs/common';
import { APP_GUARD } from '@nestjs/core';
import { SkipThrottle, ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';
import { io } from 'socket.io-client';
import { DataSource } from 'typeorm';
import { createIdempotencyKeys, IdempotencyInterceptor } from './dist/idempotency.interceptor.js';
import { PutNoteController } from './dist/notes/put-note.controller.js';
import { getTracker } from './dist/tracker.js';
import { VolumesGateway } from './dist/volumes.gateway.js';
import { VolumesModule } from './dist/volumes.module.js';

class ActorCache extends CacheInterceptor {
  trackBy(context) {
    const key = super.trackBy(context);
    return key && `${actorOf(context)?.identity} ${key}`;
  }
}

class OrdersController {
  count = 0;

  create() {
    return ++this.count;
  }

  kind(actor) {
    return actor.kind;
  }
}

const { prototype } = OrdersController;
const decorate = (method, ...decorators) =>
  Reflect.decorate(
    decorators,
    prototype,
    method,
    Object.getOwnPropertyDescriptor(prototype, method),
  );
decorate('create', Post(), UseInterceptors(IdempotencyInterceptor));
decorate('kind', Get(), UseInterceptors(ActorCache));
CurrentActor()(prototype, 'kind', 0);
Reflect.decorate(
  [Controller('orders'), RequireScope('authenticated'), SkipThrottle()],
  OrdersController,
);

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      management: { users: true },
      migrations: [
        (sql) => sql.execute('CREATE TABLE notes (request_id TEXT UNIQUE, text TEXT)'),
        createIdempotencyKeys,
      ],
      servers: { web: { public: true, tls: false } },
    }),
    VolumesModule,
    CacheModule.register(),
    ClusterThrottlerModule.forRoot(),
    ThrottlerModule.forRootAsync({
      inject: [ClusterThrottlerStorage],
      useFactory: (storage) => ({ throttlers: [{ ttl: 60_000, limit: 2 }], storage, getTracker }),
    }),
  ],
  controllers: [PutNoteController, OrdersController],
  providers: [VolumesGateway, { provide: APP_GUARD, useClass: ThrottlerGuard }],
})(ApplicationModule);

const cluster = await TestCluster.create(ApplicationModule, { members: 1 });
const sockets = [];
try {
  const member = cluster.member(1);
  const local = (method, path, body) =>
    member.client.request(method, `/core/1.0/${path}`, { body });
  const address = await freeAddress();
  await local('PUT', 'daemon/servers', { web: { address } });
  const login = { name: 'alice', password: 'correct horse battery' };
  await local('POST', 'users', { ...login, scopes: ['viewer'] });
  const { token: user } = await member.get(UserLogins).logIn(login, { source: '' });
  const { token: script } = await local('POST', 'api-tokens', {
    name: 'alice',
    scopes: ['viewer'],
  });
  const { token: weak } = await local('POST', 'api-tokens', { name: 'weak', scopes: ['status'] });

  const send = async (tokens, method, url, payload) => {
    const responses = [];
    for (const token of tokens) {
      const headers = { authorization: `Bearer ${token}`, 'idempotency-key': 'same' };
      responses.push(await member.inject({ listener: 'web', method, url, headers, payload }));
    }
    return responses;
  };
  const connect = (token) => {
    sockets.push(io(`http://${address}`, { auth: { token }, forceNew: true, reconnection: false }));
    return sockets.at(-1);
  };
  const next = async (socket, event) =>
    (await once(socket, event, { signal: AbortSignal.timeout(30_000) }))[0];
  const rejectionOf = async (token) => (await next(connect(token), 'connect_error')).message;

  const results = {};
  await send([script, user, script, user], 'PUT', '/notes/same', { text: 'same' });
  results.put = (await member.get(DataSource).query('SELECT * FROM notes')).length;
  results.idempotent = (await send([script, user, script, user], 'POST', '/orders', {})).map((it) =>
    it.json(),
  );
  results.throttled = (await send([script, script, script, user], 'GET', '/volumes')).map(
    (it) => it.statusCode,
  );
  results.cached = (await send([script, user], 'GET', '/orders')).map(({ body }) => body);
  results.rejected = [await rejectionOf({ not: 'text' }), await rejectionOf(weak)];

  const connected = [script, user].map(connect);
  await Promise.all(connected.map((socket) => next(socket, 'connect')));
  const disconnected = Promise.all(connected.map((socket) => next(socket, 'disconnect')));
  await local('DELETE', 'api-tokens/alice');
  await local('DELETE', 'users/alice');
  results.disconnected = await disconnected;
  results.reconnected = await rejectionOf(script);
  console.log(JSON.stringify(results));
} finally {
  for (const socket of sockets) socket.close();
  await cluster.close({ failed: false });
}
