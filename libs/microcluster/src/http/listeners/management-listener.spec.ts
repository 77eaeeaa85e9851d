import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { DQLITE_ALPN } from '@microcluster/dqlite/internal';
import { afterEach, assert, beforeEach, expect, it, vi } from 'vitest';
import { Address } from '../../protocol/address.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { MANAGEMENT_LISTENER } from '../access/listener-names.js';
import { listenerOf } from './listener-identity.js';
import { DEFAULT_LISTENER_LIMITS } from './listener-limits.js';
import { ListenerSet } from './listener-set.js';

const { headersTimeoutMs, requestTimeoutMs } = DEFAULT_LISTENER_LIMITS;

let listeners: ListenerSet;
let received: IncomingMessage[];
let clients: Socket[];

/** Authorizes the path `/authorized`, and responds once the body is complete. */
function dispatch(request: IncomingMessage, response: ServerResponse): void {
  if (request.url === '/authorized')
    listenerOf(request)?.onAuthorized?.(request, new AbortController().signal);
  request.on('end', () => response.end('done'));
  received.push(request);
}

async function open(): Promise<Socket> {
  const { host, port } = Address.parse(listeners.addressOf(MANAGEMENT_LISTENER) ?? '');
  const client = connect(port, host).on('error', () => undefined);
  clients.push(client);
  await once(client, 'connect');
  return client;
}

/** Starts an upload of five bytes. `send` resolves when the server has received a byte. */
async function upload(path: string) {
  const client = await open();
  const count = received.length;
  client.write(`POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\n`);
  while (received.length === count) await new Promise(setImmediate);
  const request = received[count];
  assert(request);
  const send = async () => {
    client.write('x');
    await once(request, 'data');
  };
  return { client, socket: request.socket, send };
}

beforeEach(async () => {
  received = [];
  clients = [];
  const application = { http: createServer(), options: {} };
  listeners = new ListenerSet(
    { application, dispatch, dispatchUpgrade: () => undefined },
    { limits: { maxUntrustedConnections: 2 } },
  );
  await listeners.openManagement({ address: '127.0.0.1:0' });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
});

afterEach(async () => {
  vi.useRealTimers();
  for (const client of clients) client.destroy();
  await listeners.closeAll();
});

it('disconnects an unauthorized client whose body is late, even if it makes progress', async () => {
  const { socket, send } = await upload('/public');
  await send();
  vi.advanceTimersByTime(headersTimeoutMs);
  expect(socket.destroyed).toBe(true);
});

it('lets an authorized upload continue until it stops making progress', async () => {
  const { socket, send } = await upload('/authorized');
  for (let round = 0; round < 4; round += 1) {
    await send();
    vi.advanceTimersByTime(requestTimeoutMs);
    expect(socket.destroyed).toBe(false);
  }
  vi.advanceTimersByTime(requestTimeoutMs);
  expect(socket.destroyed).toBe(true);
});

it('closes the oldest unauthorized connection at the limit, but never an authorized request', async () => {
  const uploads = [await upload('/authorized')];
  for (let count = 0; count < 3; count += 1) uploads.push(await upload('/public'));
  expect(uploads.map(({ socket }) => socket.destroyed)).toEqual([false, true, false, false]);
});

it('requests no client certificate, and passes no connection to the database', async () => {
  const keyPair = await generateKeyPair();
  await listeners.close(MANAGEMENT_LISTENER);
  listeners.onDqliteSocket((socket) => socket.destroy());
  await listeners.openManagement({ address: '127.0.0.1:0', keyPair });
  const client = connectTls({
    socket: await open(),
    rejectUnauthorized: false,
    cert: keyPair.certificate,
    key: keyPair.privateKey,
    ALPNProtocols: [DQLITE_ALPN, 'http/1.1'],
  });
  await once(client, 'secureConnect');
  client.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n');
  while (received.length === 0) await new Promise(setImmediate);
  expect(received.map(({ socket }) => (socket as TLSSocket).getPeerCertificate())).toEqual([{}]);
});

it('disconnects a client that sends plain HTTP too slowly to the TLS port', async () => {
  vi.useRealTimers();
  await listeners.closeAll();
  const application = { http: createServer(), options: {} };
  listeners = new ListenerSet(
    { application, dispatch, dispatchUpgrade: () => undefined },
    { limits: { headersTimeoutMs: 50, checkIntervalMs: 10 } },
  );
  await listeners.openManagement({ address: '127.0.0.1:0', keyPair: await generateKeyPair() });
  const client = await open();
  client.write('G');
  expect(await text(client)).toContain('408 Request Timeout');
});
