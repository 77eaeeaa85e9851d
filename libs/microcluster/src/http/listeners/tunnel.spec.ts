/** The database tunnel in raw bytes, as Go members and other clients request it (protocol.md, "Database tunnel"). */
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { TestDaemon } from '../routing/daemon.fixture.js';
import { dialPlain, dialSecure, exchange, parseResponse, readUntil } from './raw-client.fixture.js';
import type { Tunnel } from './tunnel.js';

const GRANTED = 'HTTP/1.1 101 Switching Protocols\r\nUpgrade: dqlite\r\n\r\n';

let daemon: TestDaemon;
let port: number;
let tunnels: Tunnel[];
let handedOver: { socket: Socket; head: Buffer }[];

beforeEach(async () => {
  tunnels = [];
  handedOver = [];
  daemon = await TestDaemon.create(
    {},
    {
      prepare: (adapter) => {
        adapter.serveTunnel((tunnel) => {
          tunnels.push(tunnel);
          echo(tunnel.socket, tunnel.head);
        });
      },
    },
  );
  daemon.listeners.onDqliteSocket((socket, head) => handedOver.push({ socket, head }));
  await daemon.openUnix();
  port = await daemon.openTls('core');
  daemon.trusted.set(fingerprintOf(daemon.memberPair.certificate), { name: 'c2', address: '' });
});

afterEach(async () => {
  await daemon.close();
});

/** Echoes everything twice, so that the response cannot be confused with the request. */
function echo(socket: Duplex, head: Buffer): void {
  socket.on('error', () => undefined);
  if (head.length > 0) socket.write(Buffer.concat([head, head]));
  socket.on('data', (chunk: Buffer) => socket.write(Buffer.concat([chunk, chunk])));
}

const dialMember = () =>
  dialSecure({
    port,
    host: '127.0.0.1',
    cert: daemon.memberPair.certificate,
    key: daemon.memberPair.privateKey,
  });

/** The request that a Go member sends. */
const goRequest = (host: string, changes: Readonly<Record<string, string>> = {}) => {
  const fields = {
    Host: host,
    'User-Agent': 'Go-http-client/1.1',
    'Content-Length': '0',
    Upgrade: 'dqlite',
    'X-Dqlite-Version': '1',
    ...changes,
  };
  const lines = Object.entries(fields).filter(([, value]) => value !== '');
  return `POST /core/internal/database HTTP/1.1\r\n${lines.map(([name, value]) => `${name}: ${value}\r\n`).join('')}\r\n`;
};

describe('over TLS', () => {
  it('accepts a member that omits Connection: Upgrade, and sends the exact 101 response', async () => {
    const socket = await dialMember();
    const response = await exchange(socket, goRequest(`127.0.0.1:${port}`), /\r\n\r\n/);
    expect(response).toBe(GRANTED);
    expect(tunnels[0]?.peerCertificate).toBe(daemon.memberPair.certificate);
    expect(tunnels[0]?.context.peer?.name).toBe('c2');
    expect(await exchange(socket, 'ping', /.{8}/)).toBe('pingping');
  });

  it('also accepts a request with Connection: Upgrade', async () => {
    const socket = await dialMember();
    const request = goRequest(`127.0.0.1:${port}`, { Connection: 'Upgrade' });
    expect(await exchange(socket, request, /\r\n\r\n/)).toBe(GRANTED);
    expect(await exchange(socket, 'ping', /.{8}/)).toBe('pingping');
  });

  it('accepts an upgrade on a connection that has already served requests', async () => {
    const socket = await dialMember();
    const before = `GET /core/1.0 HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\n\r\n`;
    expect(parseResponse(await exchange(socket, before, /\n\n$/)).status).toBe(404);
    expect(await exchange(socket, goRequest(`127.0.0.1:${port}`), /\r\n\r\n/)).toBe(GRANTED);
  });

  it('forwards bytes that arrived together with the request', async () => {
    const socket = await dialMember();
    const response = await exchange(socket, `${goRequest(`127.0.0.1:${port}`)}early`, /earlyearly/);
    expect(response).toBe(`${GRANTED}earlyearly`);
  });

  it('passes on the TLS socket itself, even if the request announces a body', async () => {
    const socket = await dialMember();
    const request = goRequest(`127.0.0.1:${port}`, { 'Content-Length': '9' });
    expect(await exchange(socket, request, /\r\n\r\n/)).toBe(GRANTED);
    expect(tunnels[0]?.socket).toBeInstanceOf(TLSSocket);
  });

  it('carries a large payload in both directions', async () => {
    const socket = await dialMember();
    await exchange(socket, goRequest(`127.0.0.1:${port}`), /\r\n\r\n/);
    const payload = Buffer.alloc(2_000_000, 7);
    let received = 0;
    const complete = new Promise<void>((resolve) => {
      socket.on('data', (chunk: Buffer) => {
        received += chunk.length;
        if (received === payload.length * 2) resolve();
      });
    });
    socket.write(payload);
    await complete;
    expect(received).toBe(4_000_000);
  });

  it.each<[string, Record<string, string>, number, string]>([
    [
      'a version that is not a number',
      { 'X-Dqlite-Version': 'one' },
      400,
      'Invalid dqlite version: \\"one\\" is not an integer',
    ],
    ['a missing upgrade header', { Upgrade: '' }, 400, 'Missing or invalid upgrade header'],
    ['another upgrade', { Upgrade: 'DQLITE' }, 400, 'Missing or invalid upgrade header'],
    ['a wrong Host', { Host: 'example.com' }, 403, 'not authorized'],
  ])('rejects %s', async (_what, changes, status, text) => {
    const socket = await dialMember();
    const request = goRequest(`127.0.0.1:${port}`, { Connection: 'close', ...changes });
    const response = parseResponse(await exchange(socket, request));
    expect(response.status).toBe(status);
    expect(response.body).toContain(`"error":"${text}"`);
    expect(tunnels).toEqual([]);
  });

  it('accepts a missing version as 0', async () => {
    const socket = await dialMember();
    const request = goRequest(`127.0.0.1:${port}`, { 'X-Dqlite-Version': '' });
    expect(await exchange(socket, request, /\r\n\r\n/)).toBe(GRANTED);
  });

  it('rejects an untrusted caller before checking the headers', async () => {
    const socket = await dialSecure({ port, host: '127.0.0.1' });
    const request = goRequest(`127.0.0.1:${port}`, { 'X-Dqlite-Version': 'x' });
    expect(parseResponse(await exchange(socket, request)).status).toBe(403);
  });

  it('responds with 503 during shutdown', async () => {
    daemon.shuttingDown = true;
    const socket = await dialMember();
    expect(parseResponse(await exchange(socket, goRequest(`127.0.0.1:${port}`))).status).toBe(503);
  });

  it('stays open during a drain, and is destroyed at the deadline', async () => {
    const socket = await dialMember();
    await exchange(socket, goRequest(`127.0.0.1:${port}`), /\r\n\r\n/);
    const closed = daemon.listeners.close('core', { drainMs: 200 });
    expect(await exchange(socket, 'ping', /.{8}/)).toBe('pingping');
    expect(await closed).toBe(1);
    expect(await readUntil(socket)).toBe('');
  });
});

describe('over the control socket', () => {
  it('accepts the upgrade without sending a response', async () => {
    const socket = await dialPlain({ path: daemon.socketPath });
    expect(await exchange(socket, `${goRequest('x')}hi`, /.{4}/)).toBe('hihi');
    expect(tunnels[0]?.peerCertificate).toBeUndefined();
  });

  it('rejects an invalid request with an ordinary response', async () => {
    const socket = await dialPlain({ path: daemon.socketPath });
    const response = parseResponse(
      await exchange(socket, goRequest('x', { 'X-Dqlite-Version': '1.5' })),
    );
    expect(response.status).toBe(400);
  });
});

describe('a member that offers the dqlite ALPN protocol', () => {
  it('is handed over before the TLS handshake, with all bytes read so far', async () => {
    const raw = await dialPlain({ port, host: '127.0.0.1' });
    const { connect } = await import('node:tls');
    const client = connect({
      socket: raw,
      rejectUnauthorized: false,
      ALPNProtocols: ['x-microcluster-dqlite', 'http/1.1'],
    });
    client.on('error', () => undefined);
    await expect.poll(() => handedOver.length).toBe(1);
    expect(handedOver[0]?.head[0]).toBe(0x16);
    // The listener no longer owns the socket, so closing the listener does not destroy it.
    expect(await daemon.listeners.close('core', { drainMs: 0 })).toBe(0);
    expect(handedOver[0]?.socket.destroyed).toBe(false);
    handedOver[0]?.socket.destroy();
    client.destroy();
    await once(raw, 'close');
  });
});

describe('other upgrades', () => {
  it.each(['h2c', 'websocket', 'TLS/1.0'])('get an ordinary response: %s', async (protocol) => {
    const socket = await dialPlain({ path: daemon.socketPath });
    const request = `GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\n\r\n`;
    const response = await exchange(socket, request, /\n$/);
    expect(parseResponse(response).body).toContain('"metadata":["/1.0"]');
    socket.destroy();
  });
});
