import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { request } from 'node:https';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Controller, Get, type INestApplication } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { WsAdapter } from '@nestjs/platform-ws';
import { MessageBody, SubscribeMessage, WebSocketGateway } from '@nestjs/websockets';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { afterEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { CoreApi, ServeUnix } from '../http/access/decorators.js';
import type { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { TestApplication } from './application.fixture.js';

@CoreApi()
@ServeUnix()
@Controller('items')
class ItemsController {
  @Get() list() {
    return [];
  }
}

@Controller('cats')
class CatsController {
  @Get() list() {
    return ['Tom'];
  }
}

@WebSocketGateway({ path: 'chat' })
class ChatGateway {
  @SubscribeMessage('say') say(@MessageBody() data: unknown) {
    return { event: 'said', data };
  }
}

@CoreApi()
@ServeUnix()
@WebSocketGateway({ path: '/members' })
class MembersGateway {
  @SubscribeMessage('say') say(@MessageBody() data: unknown) {
    return { event: 'said to members', data };
  }
}

/** Handles ordinary requests under the path of a gateway, as Socket.IO does for long polling. */
class PollingAdapter extends WsAdapter {
  createIOServer(): void {}

  override create(port: number, options: { readonly path: string }) {
    const server: Server = this.httpServer;
    const others = server.listeners('request');
    server.removeAllListeners('request');
    server.on('request', (incoming: IncomingMessage, response: ServerResponse) => {
      if (incoming.url?.startsWith(`${options.path}/`) === true) response.end('polled');
      else for (const other of others) Reflect.apply(other, server, [incoming, response]);
    });
    return super.create(port, options);
  }
}

let application: TestApplication | undefined;
afterEach(async () => {
  await application?.[Symbol.asyncDispose]();
  application = undefined;
});

const withGateways = (app: INestApplication) => {
  app.useWebSocketAdapter(new WsAdapter(app));
};

/** The gateway's response, or the status with which the handshake is rejected. */
async function say(url: string): Promise<unknown> {
  const client = new WebSocket(url, { rejectUnauthorized: false });
  try {
    return await new Promise((resolve, reject) => {
      client.once('open', () => client.send(JSON.stringify({ event: 'say', data: 'hello' })));
      client.once('message', (data) => resolve(JSON.parse(String(data))));
      client.once('unexpected-response', (_request, { statusCode }) => resolve(statusCode));
      client.once('error', reject);
    });
  } finally {
    client.terminate();
  }
}

/** Sends an upgrade request with a raw target that no URL parser has normalized. Returns the status line. */
async function upgrade(address: string, target: string): Promise<string | undefined> {
  const [host, port] = address.split(':');
  const socket: Socket = connect({ host, port: Number(port) });
  try {
    socket.write(
      `GET ${target} HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
        'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n',
    );
    const [result] = await once(socket, 'data');
    return String(result).split('\r\n')[0];
  } finally {
    socket.destroy();
  }
}

async function status(url: string): Promise<number | undefined> {
  const outgoing = request(url, { rejectUnauthorized: false, agent: false });
  outgoing.end();
  const [response] = await once(outgoing, 'response');
  response.resume();
  return response.statusCode;
}

describe('a public server', () => {
  it('opens once the member is initialized, over TLS or plain HTTP', async () => {
    const [secure, plain] = await Promise.all([freeAddress(), freeAddress()]);
    application = await TestApplication.start(
      {
        servers: {
          secure: { public: true, serverConfig: { address: secure }, dedicatedCertificate: true },
          plain: { public: true, tls: false, serverConfig: { address: plain } },
        },
      },
      { controllers: [CatsController] },
    );
    await expect(fetch(`http://${plain}/cats`)).rejects.toThrow('fetch failed');
    await application.bootstrap();
    expect(await (await fetch(`http://${plain}/cats`)).json()).toEqual(['Tom']);
    expect(await status(`https://${secure}/cats`)).toBe(200);
    expect(await status(`https://${secure}/core/1.0`)).toBe(404);
  });

  it('is listed in the active configuration, with a port or a unix socket', async () => {
    const servers = {
      web: { address: await freeAddress() },
      local: { address: path.join(tmpdir(), `public-${randomUUID()}.socket`) },
    };
    application = await TestApplication.start({
      servers: {
        web: { public: true, tls: false, serverConfig: servers.web },
        local: { public: true, tls: false, serverConfig: servers.local },
        closed: { public: true, tls: false },
      },
    });
    await application.bootstrap();

    const inForce = await application.get('/core/1.0/daemon/config?in-force=true');
    expect(JSON.parse(inForce.body).metadata.servers).toEqual(servers);
    const stored = await application.get('/core/1.0/daemon/config');
    expect(JSON.parse(stored.body).metadata.servers).toEqual({});
  });

  it('serves gateways, except those tagged for other listeners', async () => {
    const address = await freeAddress();
    application = await TestApplication.start(
      { servers: { web: { public: true, tls: false, serverConfig: { address } } } },
      { providers: [ChatGateway, MembersGateway] },
      withGateways,
    );
    const core = await application.bootstrap();
    const { socketPath } = application;
    expect(await say(`ws://${address}/chat`)).toEqual({ event: 'said', data: 'hello' });
    expect(await say(`ws://${address}/members`)).toBe(404);
    expect(await say(`ws+unix:${socketPath}:/members`)).toEqual({
      event: 'said to members',
      data: 'hello',
    });
    expect(await say(`wss://${core}/members`)).toBe(403);
    expect(await say(`wss://${core}/chat`)).toBe(404);
    for (const target of ['/chat', '/x/../members', '//x/members', 'ws://x/members']) {
      const expected = target === '/chat' ? '101 Switching Protocols' : '404 Not Found';
      expect(await upgrade(address, target)).toBe(`HTTP/1.1 ${expected}`);
    }
  });

  it("routes a gateway's long polling only on its listeners, and only for trusted callers", async () => {
    const address = await freeAddress();
    application = await TestApplication.start(
      { servers: { web: { public: true, tls: false, serverConfig: { address } } } },
      { providers: [ChatGateway, MembersGateway], controllers: [CatsController] },
      (app) => void app.useWebSocketAdapter(new PollingAdapter(app)),
    );
    const core = await application.bootstrap();
    expect(await (await fetch(`http://${address}/chat/?t=1`)).text()).toBe('polled');
    expect((await fetch(`http://${address}/members/?t=1`)).status).toBe(404);
    expect(await (await fetch(`http://${address}/cats`)).json()).toEqual(['Tom']);
    expect(await application.get('/members/?t=1')).toEqual({ status: 200, body: 'polled' });
    expect((await application.get('/members')).status).toBe(404);
    expect((await application.get('/chat/?t=1')).status).toBe(404);
    expect(await status(`https://${core}/members/?t=1`)).toBe(403);
  });
});

describe('the startup fails for', () => {
  it('a gateway that no listener serves', async () => {
    const start = TestApplication.start({}, { providers: [ChatGateway] }, withGateways);
    await expect(start).rejects.toThrow(/The gateway ChatGateway is served by no listener/);
  });

  it('two gateways on one path, of which only one is public', async () => {
    @WebSocketGateway({ path: '/members/' })
    class OpenGateway {}
    const address = await freeAddress();
    const start = TestApplication.start(
      { servers: { web: { public: true, tls: false, serverConfig: { address } } } },
      { providers: [MembersGateway, OpenGateway] },
      withGateways,
    );
    await expect(start).rejects.toThrow(
      'The gateways OpenGateway and MembersGateway share their clients at "/members", but',
    );
  });

  it("a plugin's route, until it is assigned to a listener", async () => {
    const addDocuments = (app: NestFastifyApplication) => {
      app.getHttpAdapter().get('/documents', (_request, reply) => reply.send('here'));
    };
    application = await TestApplication.start({}, {}, addDocuments);
    const adapter = application.app.get(HttpAdapterHost).httpAdapter as MicroclusterAdapter;
    await expect(adapter.complete()).rejects.toThrow(/^The routes \/documents belong to no cont/);
    adapter.assignPath('/documents', { coreApi: true, preInit: true, serveUnix: true });
    await adapter.complete();
    expect((await application.get('/documents')).body).toBe('here');
  });

  it('a plugin that fails to load, without revealing the reason to clients', async () => {
    application = await TestApplication.start({}, { controllers: [ItemsController] }, (app) => {
      void app.register(async () => {
        throw new Error('secret');
      });
    });
    const adapter = application.app.get(HttpAdapterHost).httpAdapter as MicroclusterAdapter;
    await expect(adapter.complete()).rejects.toThrow(/^A plugin of the application could not/);
    const result = await application.get('/items');
    expect(result).toMatchObject({ status: 503, body: expect.not.stringContaining('secret') });
  });
});
