/** The requests that must not reach a route or a gateway, because of their listener, their caller or the daemon's state. */
import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import websocket from '@fastify/websocket';
import { Controller, Get } from '@nestjs/common';
import { IoAdapter } from '@nestjs/platform-socket.io';
import { WebSocketGateway } from '@nestjs/websockets';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { DETACHED_VIEW } from '../access/daemon-view.js';
import { AllowUntrusted, CoreApi, ProxyTarget, Server, ServeUnix } from '../access/decorators.js';
import { requestContext } from '../access/request-context.js';
import { dialPlain, dialSecure, exchange, requestText } from '../listeners/raw-client.fixture.js';
import { TestDaemon } from './daemon.fixture.js';

class Routes {
  @Get() get() {}
}
@Controller('site')
class Site extends Routes {}
@ServeUnix()
@Controller('local')
class Local extends Routes {}
@Server('extension')
@Controller('extension')
class Extension extends Routes {}
@Server('side')
@Controller('side')
class Side extends Routes {}

@WebSocketGateway({ path: '/chat' })
class Chat {}
@ServeUnix()
@WebSocketGateway({ path: '/admin/io' })
class Admin {}
@CoreApi()
@AllowUntrusted()
@WebSocketGateway({ path: '/open' })
class Open {}
@CoreApi()
@AllowUntrusted()
@ProxyTarget()
@WebSocketGateway({ path: '/proxied' })
class Proxied {}
@CoreApi()
@WebSocketGateway({ path: '/members', addTrailingSlash: false })
class Members {}
@ServeUnix()
@WebSocketGateway({ path: '/chat/nested' })
class Nested {}
/** Newer releases of Nest reject such a gateway at startup. */
const allowsNested = !('ensurePathDoesNotNest' in IoAdapter.prototype);
const GATEWAYS = {
  '/chat': Chat,
  '/admin/io': Admin,
  '/open': Open,
  '/proxied': Proxied,
  '/members': Members,
  ...(allowsNested && { '/chat/nested': Nested }),
};

const CLOSED = { database: { open: false, text: '' } };
const UPGRADE = {
  Connection: 'Upgrade',
  Upgrade: 'websocket',
  'Sec-WebSocket-Version': '13',
  'Sec-WebSocket-Key': 'AAAAAAAAAAAAAAAAAAAAAA==',
};

let daemon: TestDaemon;
let view;

/** Sends a GET request, by default with a member's certificate. */
async function statusOf(listener, url, headers = {}, pair = daemon.memberPair) {
  const Host = daemon.listeners.addressOf(listener);
  const port = Number(Host.split(':')[1]);
  const socket = await (listener === 'unix'
    ? dialPlain({ path: daemon.socketPath })
    : dialSecure({ host: '127.0.0.1', port, cert: pair.certificate, key: pair.privateKey }));
  const response = await exchange(socket, requestText('GET', url, { Host, ...headers }), /\r\n/);
  socket.destroy();
  return Number(response.split(' ')[1]);
}

/** The statuses of both handshakes of Socket.IO. */
async function connect(listener, path, pair = daemon.memberPair) {
  return [
    await statusOf(listener, `${path}?EIO=4&transport=polling`, {}, pair),
    await statusOf(listener, `${path}?EIO=4&transport=websocket`, UPGRADE, pair),
  ];
}

async function start(configure = undefined) {
  daemon = await TestDaemon.create(
    { controllers: [Site, Local, Extension, Side], providers: Object.values(GATEWAYS) },
    {
      prepare(adapter) {
        adapter.getHttpServer().setMaxListeners(20);
        const server = { coreApi: false, preInit: false, serveUnix: false };
        adapter.defineServer('side', server);
        adapter.defineServer('web', { ...server, isPublic: true });
        adapter.defineServer('extension', { ...server, coreApi: true });
        for (const [path, type] of Object.entries(GATEWAYS))
          adapter.assignGateway(type, path, true);
        for (const url of ['/on-core', '/on-unix', '/plugin', '/setup'])
          adapter.getInstance().get(url, async () => '');
        adapter.assignPath('/setup', { coreApi: true, preInit: true });
        adapter.assignPath('/on-core', { coreApi: true });
        adapter.assignPath('/on-unix', { serveUnix: true });
      },
      async configure(app) {
        app.useWebSocketAdapter(new IoAdapter(app));
        await configure?.(app);
      },
    },
  );
  view = daemon.adapter.view;
  daemon.trusted.set(fingerprintOf(daemon.memberPair.certificate), { name: 'c2', address: '' });
  await daemon.openUnix();
  for (const name of ['core', 'pre-init', 'side']) await daemon.openTls(name);
  await daemon.listeners.openPublic({
    name: 'web',
    address: '127.0.0.1:0',
    keyPair: daemon.serverPair,
  });
}

describe('a daemon', () => {
  beforeAll(() => start());
  afterAll(() => daemon.close());
  beforeEach(() => {
    const running = {
      database: { open: true, text: '' },
      shuttingDown: false,
      preInitTrusts: true,
    };
    Object.assign(daemon, running).adapter.attach(view);
  });

  const ROUTES = [
    ['/site', 'web'],
    ['/plugin', 'web'],
    ['/local', 'unix'],
    ['/on-unix', 'unix'],
    ['/extension', 'core'],
    ['/on-core', 'core'],
    ['/side', 'side'],
  ];

  it.each(ROUTES)('serves %s only on %s', async (url, own) => {
    for (const listener of ['unix', 'pre-init', 'core', 'side', 'web']) {
      expect([listener, await statusOf(listener, url)]).toEqual([
        listener,
        listener === own ? 200 : 404,
      ]);
    }
  });

  it.each(['/admin/io/', '/admin/io/below/', '/admin/io/../../', '/admin/io/../../chat/'])(
    'serves the gateway at %s only on its listener',
    async (path) => {
      expect(await connect('unix', path)).toEqual([200, 101]);
      expect(await connect('web', path)).toEqual([404, 404]);
      expect(await connect('core', path)).toEqual([404, 404]);
    },
  );

  it.each([
    ['core', '/members/../open/', 403],
    ['core', '/admin/io/../../open/', 404],
    ...(allowsNested ? [['web', '/chat/nested/', 404]] : []),
    ['web', '/members2', 404],
  ])(
    'applies the rule of every gateway that could respond on %s at %s',
    async (listener, path, status) => {
      expect(await connect(listener, path, daemon.untrustedPair)).toEqual([status, status]);
    },
  );

  it.runIf(allowsNested)(
    'serves a gateway below the path of a public one on its own listener',
    async () => {
      expect(await statusOf('unix', '/chat/nested/?EIO=4&transport=polling')).toBe(200);
    },
  );

  it.each([
    ['with a closed database', () => Object.assign(daemon, CLOSED)],
    ['during a shutdown', () => Object.assign(daemon, { shuttingDown: true })],
  ])('serves no route and no gateway %s', async (_name, enter) => {
    expect(await connect('web', '/chat/')).toEqual([200, 101]);
    enter();
    for (const [url, listener] of ROUTES)
      expect([url, await statusOf(listener, url)]).toEqual([url, 503]);
    expect(await connect('web', '/chat/')).toEqual([503, 503]);
    expect(await connect('core', '/open/')).toEqual([503, 503]);
  });

  it('serves no route and no gateway as a witness', async () => {
    daemon.adapter.attach({ ...view, isWitness: true });
    for (const [url, listener] of ROUTES)
      expect([url, await statusOf(listener, url)]).toEqual([url, 503]);
    expect(await connect('core', '/open/')).toEqual([503, 503]);
  });

  it("trusts a member on the Core API only under the daemon's own address", async () => {
    daemon.adapter.attach({ ...view, address: () => '10.0.0.1:8443' });
    expect(await statusOf('core', '/extension')).toBe(403);
    expect(await statusOf('core', '/extension', { Host: '10.0.0.1:8443' })).toBe(200);
  });

  it.each([
    ['/proxied', 'memberPair', 1, 101],
    ['/proxied', 'untrustedPair', 0, 400],
    ['/open', 'memberPair', 0, 400],
  ])('forwards a WebSocket for %s with the %s %i times', async (path, pair, count, status) => {
    const forward = vi.fn<() => Promise<boolean>>(async () => false);
    daemon.adapter.setWebSocketProxy(forward);
    const url = `${path}/?EIO=4&transport=websocket&target=c3`;
    expect(await statusOf('core', url, UPGRADE, daemon[pair])).toBe(status);
    expect(forward).toHaveBeenCalledTimes(count);
  });

  it('rejects a long poll for another member', async () => {
    expect(await statusOf('core', '/proxied/?EIO=4&transport=polling&target=c3')).toBe(400);
  });

  it.each([
    ['127.0.0.1', true],
    ['::1', true],
    ['10.0.0.1', false],
    ['10.127.0.1', false],
  ])("trusts a test's direct connection from %s: %s", (value, trusted) => {
    const server = daemon.adapter.getHttpServer();
    const socket = Object.defineProperty(new Socket(), 'remoteAddress', { value });
    onTestFinished(() => void socket.destroy());
    const request = Object.assign(new IncomingMessage(socket), { method: 'GET', url: '/core' });
    server.emit('connection', socket);
    server.emit('request', request, new ServerResponse(request));
    expect(requestContext(request)).toMatchObject({ trusted, isNotification: false });
  });

  it.each([
    ['before the daemon is attached', () => DETACHED_VIEW],
    ['after initialization', () => ({ ...view, preInitTrustsEverybody: () => false })],
  ])('trusts no client at the pre-init address %s', async (_name, viewOf) => {
    expect(await statusOf('pre-init', '/setup')).toBe(200);
    daemon.adapter.attach(viewOf());
    expect(await statusOf('pre-init', '/setup')).toBe(403);
  });
});

it('does not offer an upgrade for @fastify/websocket to the gateway of another listener', async () => {
  await start((app) => app.register(websocket));
  onTestFinished(() => daemon.close());
  const url = '/admin/io/?EIO=4&transport=websocket';
  const offered = vi.fn<() => void>();
  daemon.adapter.getHttpServer().on('upgrade', offered);

  expect(await statusOf('core', url, UPGRADE, daemon.untrustedPair)).toBe(404);
  expect(offered).toHaveBeenCalledTimes(0);
});

it('serves no route whose constraints a hook has removed, and none after closing', async () => {
  await start((app) =>
    app
      .getHttpAdapter()
      .getInstance()
      .addHook('onRoute', (route) => {
        if (route.url === '/side') route.constraints = {};
      }),
  );
  onTestFinished(() => daemon.close());
  expect(await statusOf('web', '/side')).toBe(404);

  await daemon.app.close();

  expect([await statusOf('unix', '/local'), await statusOf('unix', '/')]).toEqual([503, 503]);
});
