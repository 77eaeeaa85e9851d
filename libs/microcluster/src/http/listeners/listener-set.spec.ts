/** Opening, closing and misusing real listeners. */
import { once } from 'node:events';
import { chmod, stat, writeFile } from 'node:fs/promises';
import { createServer as createPlainServer, type Socket } from 'node:net';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { setTimeout as wait } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Address } from '../../protocol/address.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { CoreRoute, RawReply } from '../core-router/core-route.js';
import { TestDaemon } from '../routing/daemon.fixture.js';
import { requireNotAccepting } from './listen-address.js';
import type { ListenerSetOptions } from './listener-set.js';
import {
  dialPlain,
  dialSecure,
  exchange,
  parseResponse,
  readUntil,
  requestText,
} from './raw-client.fixture.js';

class Endpoints {
  release: (() => void) | undefined;
  started = 0;

  @CoreRoute('GET', '/core/1.0', { allowUntrusted: true })
  server() {
    return {};
  }

  @CoreRoute('GET', '/core/1.0/slow', { allowUntrusted: true })
  async slow() {
    this.started += 1;
    await new Promise<void>((resolve) => {
      this.release = resolve;
    });
    return 'done';
  }

  @CoreRoute('GET', '/core/1.0/last', { allowUntrusted: true, outlastsDrain: true })
  last() {
    return this.slow();
  }

  @CoreRoute('GET', '/core/1.0/stream', { allowUntrusted: true })
  stream() {
    const body = new PassThrough();
    body.write(': connected\n\n');
    return new RawReply(200, body, { 'Content-Type': 'text/event-stream' });
  }
}

/** Timeouts that even a busy machine does not reach. */
const LONG_TIMEOUTS = {
  headersTimeoutMs: 120_000,
  requestTimeoutMs: 120_000,
  keepAliveTimeoutMs: 120_000,
  clientHelloTimeoutMs: 120_000,
  handshakeTimeoutMs: 120_000,
  checkIntervalMs: 50,
};
/** Only one timeout is short at a time. Otherwise the wrong one might disconnect a client that is merely slow. */
const SHORT_MS = 300;

let daemon: TestDaemon;
let endpoints: Endpoints;

const start = async (listeners: ListenerSetOptions = {}) => {
  endpoints = new Endpoints();
  daemon = await TestDaemon.create(
    {},
    { listeners, prepare: (adapter) => adapter.serveCore(endpoints) },
  );
};

beforeEach(async () => {
  await start();
});

afterEach(async () => {
  endpoints.release?.();
  await daemon.close();
});

const ok = requestText('GET', '/core/1.0');
const keepAlive = requestText('GET', '/core/1.0', { Connection: '' });
const slow = requestText('GET', '/core/1.0/slow', { Connection: '' });

describe('the control socket', () => {
  it('is accessible only to its owner', async () => {
    await daemon.openUnix();
    expect((await stat(daemon.socketPath)).mode & 0o777).toBe(0o600);
  });

  it('belongs to the requested group', async () => {
    await daemon.listeners.openUnix({
      path: daemon.socketPath,
      group: String(process.getgid?.() ?? 0),
    });
    const { gid, mode } = await stat(daemon.socketPath);
    expect([gid, mode & 0o777]).toEqual([process.getgid?.(), 0o660]);
  });

  it('rejects an unknown group and leaves no socket behind', async () => {
    await expect(
      daemon.listeners.openUnix({ path: daemon.socketPath, group: 'no-such-group' }),
    ).rejects.toMatchObject({ code: 'SOCKET_GROUP_UNKNOWN' });
    await expect(stat(daemon.socketPath)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('does not take over a socket that is in use', async () => {
    await daemon.openUnix();
    const other = await TestDaemon.create({});
    await expect(other.listeners.openUnix({ path: daemon.socketPath })).rejects.toThrow(
      `Unix socket at "${daemon.socketPath}" is already running`,
    );
    await other.close();
    expect(
      parseResponse(await exchange(await dialPlain({ path: daemon.socketPath }), ok)).status,
    ).toBe(200);
  });

  it('replaces a socket that a killed daemon left behind', async () => {
    const dead = createPlainServer();
    dead.listen(daemon.socketPath);
    await once(dead, 'listening');
    // A crash leaves the socket file without a process that listens on it.
    const copy = `${daemon.socketPath}.kept`;
    const { link } = await import('node:fs/promises');
    await link(daemon.socketPath, copy);
    dead.close();
    await once(dead, 'close');
    await link(copy, daemon.socketPath);
    await daemon.openUnix();
    expect(
      parseResponse(await exchange(await dialPlain({ path: daemon.socketPath }), ok)).status,
    ).toBe(200);
  });

  it('never deletes a file that is not a socket', async () => {
    await writeFile(daemon.socketPath, 'precious');
    await expect(daemon.openUnix()).rejects.toThrow(/exists and is not a socket/);
    expect((await stat(daemon.socketPath)).size).toBe(8);
  });

  it('reports why it cannot be opened', async () => {
    const missing = path.join(daemon.directory, 'missing', 'control.socket');
    await expect(daemon.listeners.openUnix({ path: missing })).rejects.toMatchObject({
      code: 'SOCKET_LISTEN_FAILED',
    });
    expect(daemon.listeners.has('unix')).toBe(false);
  });

  it('is removed when it closes', async () => {
    await daemon.openUnix();
    await daemon.listeners.close('unix');
    await expect(stat(daemon.socketPath)).rejects.toMatchObject({ code: 'ENOENT' });
    await chmod(daemon.directory, 0o700);
  });
});

describe('a network listener', () => {
  it('accepts only TLS 1.3 and requests a client certificate without verifying it', async () => {
    const port = await daemon.openTls('core');
    const socket = await dialSecure({ port, host: '127.0.0.1' });
    expect(socket.getProtocol()).toBe('TLSv1.3');
    socket.destroy();
    const old = connectTls({
      port,
      host: '127.0.0.1',
      rejectUnauthorized: false,
      maxVersion: 'TLSv1.2',
    });
    await expect(once(old, 'secureConnect')).rejects.toThrow(/protocol/i);
    const foreign = await dialSecure({
      port,
      host: '127.0.0.1',
      cert: daemon.untrustedPair.certificate,
      key: daemon.untrustedPair.privateKey,
    });
    expect(parseResponse(await exchange(foreign, ok)).status).toBe(200);
  });

  it('uses HTTP/1.1 with a client that offers no ALPN protocol, http/1.1, or both h2 and http/1.1', async () => {
    const port = await daemon.openTls('core');
    for (const ALPNProtocols of [undefined, ['http/1.1'], ['h2', 'http/1.1']]) {
      const socket = await dialSecure({
        port,
        host: '127.0.0.1',
        ...(ALPNProtocols && { ALPNProtocols }),
      });
      expect(socket.alpnProtocol).toBe(ALPNProtocols === undefined ? false : 'http/1.1');
      expect(parseResponse(await exchange(socket, ok)).status).toBe(200);
    }
  });

  it('rejects an address that is in use', async () => {
    const port = await daemon.openTls('core');
    await expect(daemon.openTls('other', `127.0.0.1:${port}`)).rejects.toThrow(
      `"tcp" listener with address "127.0.0.1:${port}" is already running`,
    );
    await expect(daemon.openTls('other', `0.0.0.0:${port}`)).rejects.toThrow(
      `"tcp4" listener with address "0.0.0.0:${port}" is already running`,
    );
    await expect(daemon.openTls('core')).rejects.toMatchObject({ code: 'LISTENER_NAME_TAKEN' });
  });

  it("does not mistake another machine's address for a local listener", async () => {
    // No connection is attempted, because binding the address fails first.
    await expect(requireNotAccepting(Address.parse('203.0.113.1:1'))).rejects.toMatchObject({
      code: 'LISTEN_FAILED',
    });
  });

  it('rejects an invalid address, a non-local address and an invalid key pair', async () => {
    await expect(daemon.openTls('a', 'localhost:1')).rejects.toMatchObject({
      code: 'INVALID_LISTEN_ADDRESS',
    });
    await expect(daemon.openTls('a', '203.0.113.1:0')).rejects.toThrow(
      /Failed to listen on https socket: .*; no network interface of this machine has this address/,
    );
    await expect(
      daemon.listeners.openTls({
        name: 'a',
        address: '127.0.0.1:0',
        keyPair: { certificate: 'x', privateKey: 'y' },
      }),
    ).rejects.toMatchObject({ code: 'INVALID_KEY_PAIR', status: 400 });
    expect(daemon.listeners.has('a')).toBe(false);
  });

  it('rotates its certificate without dropping connections, and keeps it if the new one is invalid', async () => {
    const port = await daemon.openTls('core');
    const first = await dialSecure({ port, host: '127.0.0.1' });
    const shown = first.getPeerX509Certificate()?.fingerprint256;
    const next = await generateKeyPair({ commonName: 'next' });
    expect(() =>
      daemon.listeners.setKeyPair('core', {
        certificate: next.certificate,
        privateKey: daemon.serverPair.privateKey,
      }),
    ).toThrow(/cannot be used/);
    const second = await dialSecure({ port, host: '127.0.0.1' });
    expect(second.getPeerX509Certificate()?.fingerprint256).toBe(shown);
    daemon.listeners.setKeyPair('core', next);
    const third = await dialSecure({ port, host: '127.0.0.1' });
    expect(third.getPeerX509Certificate()?.fingerprint256).not.toBe(shown);
    for (const socket of [first, second, third]) {
      expect(parseResponse(await exchange(socket, ok)).status).toBe(200);
    }
    const old = connectTls({
      port,
      host: '127.0.0.1',
      rejectUnauthorized: false,
      maxVersion: 'TLSv1.2',
    });
    await expect(once(old, 'secureConnect')).rejects.toThrow(/protocol/i);
    expect(() => daemon.listeners.setKeyPair('unknown', next)).toThrow(
      /No listener named "unknown"/,
    );
  });
});

describe('limits', () => {
  const restart = async (limits: Partial<typeof LONG_TIMEOUTS>) => {
    await daemon.close();
    await start({ limits: { ...LONG_TIMEOUTS, ...limits } });
  };

  it.each([
    ['sends nothing', Buffer.alloc(0)],
    ['stalls inside its ClientHello', Buffer.from([0x16, 3, 1, 2, 0, 1])],
    ['does not speak TLS', Buffer.from('GET / HTTP/1.1\r\n\r\n')],
  ])('disconnect a network client that %s', async (_what, bytes) => {
    await restart({ clientHelloTimeoutMs: SHORT_MS });
    const port = await daemon.openTls('core');
    const socket = await dialPlain({ port, host: '127.0.0.1' });
    expect(await exchange(socket, bytes.toString('latin1'))).toBe('');
  });

  it('disconnect a client that stalls in the middle of the handshake', async () => {
    await restart({ handshakeTimeoutMs: SHORT_MS });
    const port = await daemon.openTls('core');
    const relay = await dialPlain({ port, host: '127.0.0.1' });
    // A complete ClientHello, with nothing after it.
    relay.write(await captureClientHello());
    await readUntil(relay);
    expect(relay.readableEnded || relay.destroyed).toBe(true);
  });

  it('disconnect a client that continues to send after its headers were rejected', async () => {
    const port = await daemon.openTls('core');
    const raw = await dialPlain({ port, host: '127.0.0.1', allowHalfOpen: true });
    const socket = await dialSecure({ socket: raw });
    const chunk = Buffer.alloc(0x10_0000, 'x');
    let sent = 0;
    const send = () => {
      while (!socket.destroyed && socket.write(chunk)) sent += chunk.length;
    };
    socket.on('drain', send);
    socket.write('GET /core/1.0 HTTP/1.1\r\nHost: x\r\nX-Big: ');
    send();
    expect(parseResponse(await readUntil(socket, /\n\n$/)).status).toBe(431);
    await expect.poll(() => socket.destroyed).toBe(true);
    expect(sent).toBeLessThan(64 * 1024 * 1024);
  });
});

describe('a request that Node would reject without a body', () => {
  it.each([
    ['lacks the Host header', 400, /no Host header/, 'GET /core/1.0 HTTP/1.1\r\n\r\n'],
    [
      'has an unknown Expect header',
      417,
      /100-continue/,
      'GET /core/1.0 HTTP/1.1\r\nHost: x\r\nExpect: mercy\r\n\r\n',
    ],
  ])('gets an error envelope if it %s', async (_what, status, text, request) => {
    const port = await daemon.openTls('core');
    const response = parseResponse(
      await exchange(await dialSecure({ port, host: '127.0.0.1' }), request),
    );
    expect([response.status, response.headers['connection']]).toEqual([status, 'close']);
    expect(JSON.parse(response.body)).toMatchObject({
      type: 'error',
      error_code: status,
      error: expect.stringMatching(text),
    });
  });

  it('is served over HTTP/1.0, which does not require a Host header', async () => {
    const port = await daemon.openTls('core');
    const socket = await dialSecure({ port, host: '127.0.0.1' });
    const response = await exchange(socket, 'GET /core/1.0 HTTP/1.0\r\n\r\n');
    expect(parseResponse(response).status).toBe(200);
  });
});

describe('above the limit, untrusted connections', () => {
  const members = new Set<string>();

  beforeEach(async () => {
    await daemon.close();
    members.clear();
    await start({
      // No connection may be closed by a timeout.
      limits: {
        maxUntrustedConnections: 3,
        clientHelloTimeoutMs: 200_000,
        headersTimeoutMs: 200_000,
      },
      isMember: (fingerprint) => members.has(fingerprint),
    });
  });

  it.each([
    ['send nothing', (port: number) => dialPlain({ port, host: '127.0.0.1' })],
    ['finished their handshakes', (port: number) => dialSecure({ port, host: '127.0.0.1' })],
  ])('that %s evict the oldest connection, never the newest', async (_what, dial) => {
    const port = await daemon.openTls('core');
    const oldest = await dial(port);
    const kept = [await dial(port), await dial(port)];
    const newest = await dialSecure({ port, host: '127.0.0.1' });
    expect(await readUntil(oldest)).toBe('');
    expect(kept.some(({ readableEnded, destroyed }) => readableEnded || destroyed)).toBe(false);
    expect(parseResponse(await exchange(newest, ok)).status).toBe(200);
    for (const socket of kept) socket.destroy();
  });

  it('do not evict the connection with the most recent request', async () => {
    const port = await daemon.openTls('core');
    const dial = () => dialSecure({ port, host: '127.0.0.1' });
    const active = await dial();
    const [quiet, other] = [await dial(), await dial()];
    await exchange(active, keepAlive, /\}\n$/);
    const newest = await dial();
    expect(await readUntil(quiet)).toBe('');
    expect(parseResponse(await exchange(active, ok)).status).toBe(200);
    for (const socket of [other, newest]) socket.destroy();
  });

  it('never evict the connection of a member', async () => {
    const port = await daemon.openTls('core');
    members.add(fingerprintOf(daemon.memberPair.certificate));
    const { certificate: cert, privateKey: key } = daemon.memberPair;
    const member = await dialSecure({ port, host: '127.0.0.1', cert, key });
    const untrusted: Socket[] = [];
    for (let count = 0; count < 8; count += 1) {
      untrusted.push(await dialSecure({ port, host: '127.0.0.1' }));
    }
    expect(parseResponse(await exchange(member, ok)).status).toBe(200);
    for (const socket of untrusted) socket.destroy();
  });
});

describe('waitForRequests', () => {
  const LONG_MS = 600_000;
  const dial = () => dialPlain({ path: daemon.socketPath });

  beforeEach(() => daemon.openUnix());

  it('waits for in-flight requests and continues to serve others', async () => {
    const busy = await dial();
    const response = exchange(busy, slow, /\}\n$/);
    await expect.poll(() => endpoints.started).toBe(1);
    let isSettled = false;
    const settled = daemon.listeners.waitForRequests('unix', LONG_MS).finally(() => {
      isSettled = true;
    });
    expect(parseResponse(await exchange(await dial(), ok)).status).toBe(200);
    expect(isSettled).toBe(false);
    endpoints.release?.();
    expect(parseResponse(await response).status).toBe(200);
    expect(await settled).toBe(0);
    expect(parseResponse(await exchange(busy, ok)).status).toBe(200);
  });

  it('destroys only the connections of requests that exceed the timeout', async () => {
    const idle = await dial();
    await exchange(idle, keepAlive, /\}\n$/);
    const busy = await dial();
    const response = exchange(busy, slow);
    await expect.poll(() => endpoints.started).toBe(1);
    expect(await daemon.listeners.waitForRequests('unix', 50)).toBe(1);
    expect(await response).toBe('');
    expect(parseResponse(await exchange(idle, ok)).status).toBe(200);
  });

  it('resolves when the client disconnects', async () => {
    const busy = await dial();
    busy.write(slow);
    await expect.poll(() => endpoints.started).toBe(1);
    const settled = daemon.listeners.waitForRequests('unix', LONG_MS);
    busy.destroy();
    expect(await settled).toBe(0);
  });

  it('does not wait for exempt requests or event streams', async () => {
    const last = await dial();
    last.write(requestText('GET', '/core/1.0/last'));
    await expect.poll(() => endpoints.started).toBe(1);
    const stream = await dial();
    await exchange(stream, requestText('GET', '/core/1.0/stream'), /: connected/);
    expect(await daemon.listeners.waitForRequests('unix', LONG_MS)).toBe(0);
    endpoints.release?.();
    expect(parseResponse(await readUntil(last)).status).toBe(200);
    expect(stream.destroyed).toBe(false);
    stream.destroy();
  });

  it('does nothing with a zero timeout or an unknown listener', async () => {
    const busy = await dial();
    const response = exchange(busy, slow, /\}\n$/);
    await expect.poll(() => endpoints.started).toBe(1);
    expect(await daemon.listeners.waitForRequests('unix', 0)).toBe(0);
    expect(await daemon.listeners.waitForRequests('unknown', LONG_MS)).toBe(0);
    endpoints.release?.();
    expect(parseResponse(await response).status).toBe(200);
  });
});

describe('closing', () => {
  it('destroys all connections immediately without a drain timeout', async () => {
    await daemon.openUnix();
    const busy = await dialPlain({ path: daemon.socketPath });
    const response = exchange(busy, slow);
    await expect.poll(() => endpoints.started).toBe(1);
    expect(await daemon.listeners.close('unix', { drainMs: 0 })).toBe(1);
    expect(await response).toBe('');
  });

  it('finishes in-flight requests, closes idle and unused connections, and accepts no new ones', async () => {
    const port = await daemon.openTls('core');
    const silent = await dialPlain({ port, host: '127.0.0.1' });
    const idle = await dialSecure({ port, host: '127.0.0.1' });
    await exchange(idle, keepAlive, /\}\n$/);
    const busy = await dialSecure({ port, host: '127.0.0.1' });
    const response = exchange(busy, slow);
    await expect.poll(() => endpoints.started).toBe(1);

    const closed = daemon.listeners.close('core', { drainMs: 10_000 });
    expect(await readUntil(idle)).toBe('');
    expect(await readUntil(silent)).toBe('');
    await expect(dialPlain({ port, host: '127.0.0.1' })).rejects.toThrow(/ECONNREFUSED/);
    endpoints.release?.();
    const { status, headers, body } = parseResponse(await response);
    expect([status, headers['connection']]).toEqual([200, 'close']);
    expect(body).toContain('"metadata":"done"');
    expect(await closed).toBe(0);
  });

  it('serves a first request that was in transit, with Connection: close', async () => {
    const port = await daemon.openTls('core');
    const fresh = await dialSecure({ port, host: '127.0.0.1' });
    const closed = daemon.listeners.close('core', { drainMs: 10_000 });
    const { status, headers } = parseResponse(await exchange(fresh, keepAlive));
    expect([status, headers['connection']]).toEqual([200, 'close']);
    expect(await closed).toBe(0);
  });

  it('destroys the remaining connections at the deadline', async () => {
    const port = await daemon.openTls('core', '127.0.0.1:0', 150);
    const busy = await dialSecure({ port, host: '127.0.0.1' });
    const response = exchange(busy, slow);
    await expect.poll(() => endpoints.started).toBe(1);
    expect(await daemon.listeners.close('core')).toBe(1);
    expect(await response).toBe('');
  });

  it('retires a listener while one of its requests is in flight', async () => {
    const port = await daemon.openTls('pre-init');
    const busy = await dialSecure({ port, host: '127.0.0.1' });
    const response = exchange(busy, slow);
    await expect.poll(() => endpoints.started).toBe(1);
    daemon.listeners.retire('pre-init', { drainMs: 10_000 });
    expect(daemon.listeners.has('pre-init')).toBe(false);
    await expect
      .poll(() =>
        daemon.openTls('core', `127.0.0.1:${port}`).then(
          () => true,
          () => false,
        ),
      )
      .toBe(true);
    endpoints.release?.();
    expect(parseResponse(await response).status).toBe(200);
    expect(await daemon.listeners.closeAll({ drainMs: 10_000 })).toBe(0);
  });

  /**
   * Retires a listener while a request is in flight on it.
   *
   * @returns everything that the client reads until the connection closes
   */
  const retireBusy = async (drainMs: number) => {
    const port = await daemon.openTls('pre-init');
    const busy = await dialSecure({ port, host: '127.0.0.1' });
    const response = exchange(busy, slow);
    await expect.poll(() => endpoints.started).toBe(1);
    daemon.listeners.retire('pre-init', { drainMs });
    return { response };
  };

  it.each([
    ['immediately without a drain timeout', 0],
    ['at its deadline', 150],
  ])('all listeners shortens the drain of a retired listener: %s', async (_when, drainMs) => {
    const { response } = await retireBusy(3_600_000);
    expect(await daemon.listeners.closeAll({ drainMs })).toBe(1);
    expect(await response).toBe('');
  });

  it('all listeners keeps the deadline of a retired listener if that is earlier', async () => {
    const { response } = await retireBusy(150);
    expect(await daemon.listeners.closeAll({ drainMs: 3_600_000 })).toBe(1);
    expect(await response).toBe('');
  });

  it('is idempotent', async () => {
    await daemon.openUnix();
    expect(
      await Promise.all([daemon.listeners.close('unix'), daemon.listeners.close('unix')]),
    ).toEqual([0, 0]);
    await daemon.openUnix();
    expect(
      parseResponse(await exchange(await dialPlain({ path: daemon.socketPath }), ok)).status,
    ).toBe(200);
  });
});

/** The first flight of a TLS client. */
async function captureClientHello(): Promise<Buffer> {
  const server = createPlainServer();
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no address');
  const client = connectTls({ port: address.port, host: '127.0.0.1' });
  client.on('error', () => undefined);
  const [socket] = await once(server, 'connection');
  const [bytes] = await once(socket, 'data');
  client.destroy();
  server.close();
  await wait(0);
  return bytes;
}
