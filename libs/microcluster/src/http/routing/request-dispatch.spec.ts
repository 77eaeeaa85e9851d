/** Every way into the application passes through the dispatch exactly once. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import path from 'node:path';
import { Controller, Get } from '@nestjs/common';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { ServeUnix } from '../access/decorators.js';
import {
  dialPlain,
  exchange,
  parseResponse,
  requestText,
} from '../listeners/raw-client.fixture.js';
import { TestDaemon } from './daemon.fixture.js';

@ServeUnix()
@Controller('admin')
class AdminController {
  @Get() get() {}
}

@Controller('site')
class SiteController {
  @Get() get() {}
}

const UPGRADE = { Connection: 'Upgrade, close', Upgrade: 'websocket' };

let daemon: TestDaemon;
/** The listener of each completed request. */
let observed: string[];
/** The number of `request` events on the application's server. */
let emitted: number;

const socketPath = (name: string): string => path.join(daemon.directory, `${name}.socket`);

async function send(socket: string, url: string, headers = {}): Promise<number> {
  const connection = await dialPlain({ path: socketPath(socket) });
  return parseResponse(await exchange(connection, requestText('GET', url, headers))).status;
}

async function inject(url: string): Promise<number> {
  return (await daemon.adapter.inject(url)).statusCode;
}

async function listen(server: Server, name: string): Promise<void> {
  await once(server.listen(socketPath(name)), 'listening');
}

beforeAll(async () => {
  daemon = await TestDaemon.create(
    { controllers: [AdminController, SiteController] },
    {
      prepare: (adapter) => {
        const web = { coreApi: false, preInit: false, serveUnix: false, isPublic: true };
        adapter.defineServer('web', web);
        adapter.observeRequests(({ listener }) => observed.push(listener));
        adapter.getHttpServer().on('request', () => (emitted += 1));
      },
    },
  );
  await daemon.openUnix();
  await daemon.listeners.openPublic({ name: 'web', address: socketPath('web') });
  await listen(daemon.adapter.getHttpServer(), 'direct');
});

beforeEach(() => {
  observed = [];
  emitted = 0;
});

afterAll(async () => {
  daemon.adapter.getHttpServer().close();
  await daemon.close();
});

it.each<[string, () => Promise<number>, string, number]>([
  ['a request on a cluster listener', () => send('control', '/admin'), 'unix', 0],
  ['a request on a public server', () => send('web', '/site'), 'web', 1],
  ['an injected request for a cluster route', () => inject('/admin'), 'unix', 0],
  ['an injected request for a public route', () => inject('/site'), 'web', 0],
  ['a test connection for a cluster route', () => send('direct', '/admin'), 'unix', 1],
  ['a test connection for a public route', () => send('direct', '/site'), 'web', 1],
])('dispatches %s once', async (_name, request, listener, events) => {
  expect(await request()).toBe(200);
  await expect.poll(() => observed).toEqual([listener]);
  expect(emitted).toBe(events);
});

it('serves an upgrade that has no handler as an ordinary request', async () => {
  expect(await send('control', '/admin', UPGRADE)).toBe(200);
  expect(await send('control', '/site', UPGRADE)).toBe(404);
  expect(await send('web', '/site', UPGRADE)).toBe(200);
  await expect.poll(() => observed).toEqual(['web']);
});

it('rejects requests and upgrades from a server that is not a listener', async () => {
  const { adapter } = daemon;
  const foreign = createServer((request, response) => {
    adapter.getHttpServer().emit('request', request, response);
  }).on('upgrade', (request, socket, head) => adapter.dispatchUpgrade(request, socket, head));
  await listen(foreign, 'foreign');
  onTestFinished(() => void foreign.close());
  for (const url of ['/', '/admin', '/site']) {
    expect(await send('foreign', url)).toBe(404);
    expect(await send('foreign', url, UPGRADE)).toBe(404);
  }
  expect(observed).toEqual([]);
});
