/** Existing tests of a migrated application, which were written for Nest on Fastify and are unaware of clusters. */
import { once } from 'node:events';
import websocket from '@fastify/websocket';
import { Controller, Get, Ip, Module, Post } from '@nestjs/common';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { MicroclusterModule } from '@microcluster/nest';
import type { FastifyInstance } from 'fastify';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { Test } from './index.js';

@Controller()
class AppController {
  @Get() greet() {
    return 'Hello World!';
  }
  @Post('cats') make() {
    return { id: 1 };
  }
  @Get('who') who(@Ip() ip: string) {
    return ip;
  }
}

@Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1',
      servers: { web: { public: true, tls: false, serverConfig: { address: '0.0.0.0:3000' } } },
    }),
  ],
  controllers: [AppController],
})
class AppModule {}

describe('an ordinary application under test', () => {
  let app: NestFastifyApplication;

  beforeEach(async () => {
    const module = await Test.createTestingModule(
      { imports: [AppModule] },
      {
        bootstrap: true,
        configure: (made) => void made.setGlobalPrefix('api', { exclude: ['/'] }),
      },
    ).compile();
    app = module.createNestApplication<NestFastifyApplication>(
      new FastifyAdapter({ trustProxy: true, routerOptions: { ignoreTrailingSlash: true } }),
    );
  });

  afterEach(async () => {
    await app.close();
  });

  it('responds to injected requests', async () => {
    await app.init();
    await app.getHttpAdapter().getInstance().ready();
    const response = await app.inject({ method: 'GET', url: '/' });
    expect([response.statusCode, response.payload]).toEqual([200, 'Hello World!']);
    expect((await app.inject({ method: 'POST', url: '/api/cats' })).statusCode).toBe(201);
    expect((await app.inject('/nowhere')).json()).toEqual({
      message: 'Cannot GET /nowhere',
      error: 'Not Found',
      statusCode: 404,
    });
  });

  it('listens on the address that the test chooses', async () => {
    await app.listen(0, '127.0.0.1');
    const response = await fetch(`${await app.getUrl()}/api/cats`, { method: 'POST' });
    expect([response.status, await response.json()]).toEqual([201, { id: 1 }]);
  });

  it('keeps the Fastify options that the test passes', async () => {
    await app.init();
    const headers = { 'x-forwarded-for': '192.0.2.1' };
    expect((await app.inject({ url: '/api/who/', headers })).body).toBe('192.0.2.1');
  });
});

it('the application uses the adapter that the test created, and its Fastify instance', async () => {
  const module = await Test.createTestingModule({ imports: [AppModule] }, { bootstrap: true });
  const adapter = new FastifyAdapter();
  const fastify = adapter.getInstance();
  const app = (await module.compile()).createNestApplication<NestFastifyApplication>(adapter);
  try {
    expect(app.getHttpAdapter()).toBe(adapter);
    fastify.decorate('answer', 42);
    fastify.addHook('onRequest', async (_request, reply) => void reply.header('x-hook', 'ran'));
    fastify.get('/plain', async () => ({ has: fastify.hasDecorator('answer') }));
    adapter.setOnRequestHook((_request, reply, done) => {
      void reply.header('x-adapter', 'ran');
      done();
    });
    await app.init();

    const response = await adapter.inject('/plain');
    expect(response.json()).toEqual({ has: true });
    expect(response.headers).toMatchObject({ 'x-hook': 'ran', 'x-adapter': 'ran' });
    expect((await fastify.inject('/')).body).toBe('Hello World!');
  } finally {
    await app.close();
  }
});

describe("a plugin's WebSockets under test", () => {
  it.each(['on the server of the application', 'injected'])('%s', async (how) => {
    const module = await Test.createTestingModule({ imports: [AppModule] }, { bootstrap: true });
    const app = (await module.compile()).createNestApplication<NestFastifyApplication>();
    try {
      const fastify: FastifyInstance = app.getHttpAdapter().getInstance();
      await fastify.register(websocket);
      fastify.get('/echo', { websocket: true }, (socket) => {
        socket.on('message', (data: Buffer) => socket.send(`echo ${data.toString()}`));
      });
      await app.listen(0, '127.0.0.1');
      const url = (await app.getUrl()).replace('http', 'ws');
      const client = how === 'injected' ? await fastify.injectWS('/echo') : await opened(url);
      client.send('hello');
      const [response] = await once(client, 'message');
      expect(String(response)).toBe('echo hello');
      client.terminate();
    } finally {
      await app.close();
    }
  });
});

it("the test's Fastify options for routes and for the server apply", async () => {
  const module = await Test.createTestingModule({ imports: [AppModule] }, { bootstrap: true });
  const app = (await module.compile()).createNestApplication<NestFastifyApplication>(
    new FastifyAdapter({ exposeHeadRoutes: false, maxRequestsPerSocket: 7 }),
  );
  try {
    await app.listen(0, '127.0.0.1');
    expect((await app.inject({ method: 'HEAD', url: '/' })).statusCode).toBe(404);
    expect(app.getHttpServer().maxRequestsPerSocket).toBe(7);
  } finally {
    await app.close();
  }
});

async function opened(url: string): Promise<WebSocket> {
  const client = new WebSocket(`${url}/echo`);
  await once(client, 'open');
  return client;
}

it('a module without a daemon is tested as in plain Nest', async () => {
  const module = await Test.createTestingModule({ controllers: [AppController] }).compile();
  const app = module.createNestApplication<NestFastifyApplication>(new FastifyAdapter());
  await app.init();
  expect((await app.inject('/')).body).toBe('Hello World!');
  expect((await app.inject('/nowhere')).json()).toMatchObject({ statusCode: 404 });
  await app.close();
});
