/** Timeouts and size limits on every kind of listener. Each timeout is awaited on all listeners concurrently. */
import type { Socket } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CoreRoute } from '../core-router/core-route.js';
import { TestDaemon } from '../routing/daemon.fixture.js';
import {
  dialPlain,
  dialSecure,
  exchange,
  parseResponse,
  readUntil,
  requestText,
} from './raw-client.fixture.js';

class Endpoints {
  @CoreRoute('GET', '/core/1.0', { allowUntrusted: true })
  server() {
    return {};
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

const SERVERS = ['core', 'pre-init', 'an-additional-server'] as const;
const LISTENERS = ['unix', ...SERVERS] as const;

interface Case {
  readonly what: string;
  readonly limits: Partial<typeof LONG_TIMEOUTS>;
  /** Misuses a connection, and returns how the listener reacted. */
  readonly abuse: (socket: Socket) => Promise<unknown>;
  readonly outcome: unknown;
}

const statusAfter =
  (bytes: string) =>
  async (socket: Socket): Promise<number> =>
    parseResponse(await exchange(socket, bytes)).status;

const CASES: readonly Case[] = [
  {
    what: 'disconnect a client that sends nothing',
    limits: { headersTimeoutMs: SHORT_MS },
    abuse: statusAfter(''),
    outcome: 408,
  },
  {
    what: 'disconnect a client that sends half a request line',
    limits: { headersTimeoutMs: SHORT_MS },
    abuse: statusAfter('GET /core'),
    outcome: 408,
  },
  {
    what: 'disconnect a client that never finishes its headers',
    limits: { headersTimeoutMs: SHORT_MS },
    abuse: statusAfter('GET /core/1.0 HTTP/1.1\r\nHost: x\r\n'),
    outcome: 408,
  },
  {
    what: 'disconnect a client that sends its headers byte by byte',
    limits: { headersTimeoutMs: SHORT_MS },
    async abuse(socket) {
      const drip = setInterval(() => socket.write('x'), 20);
      socket.write('GET /core/1.0 HTTP/1.1\r\nX-Slow: ');
      const response = await readUntil(socket);
      clearInterval(drip);
      return parseResponse(response).status;
    },
    outcome: 408,
  },
  {
    what: 'disconnect a client that never finishes its body',
    limits: { headersTimeoutMs: SHORT_MS, requestTimeoutMs: SHORT_MS },
    async abuse(socket) {
      const head = 'GET /core/1.0 HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n';
      await exchange(socket, `${head}abc`);
      return socket.readableEnded || socket.destroyed;
    },
    outcome: true,
  },
  {
    what: 'close an idle connection',
    limits: { keepAliveTimeoutMs: SHORT_MS },
    async abuse(socket) {
      const response = await exchange(socket, requestText('GET', '/core/1.0', { Connection: '' }));
      return { response, isEnded: socket.readableEnded };
    },
    // An additional server does not have this endpoint and responds with 404.
    outcome: { response: expect.stringMatching(/^HTTP\/1\.1 (200|404) /), isEnded: true },
  },
  {
    what: 'reject oversized headers, even while the client is still sending them',
    limits: {},
    async abuse(socket) {
      const big = requestText('GET', '/core/1.0', { 'X-Big': 'x'.repeat(1_000_000) });
      const { status, body } = parseResponse(await exchange(socket, big));
      return { status, body: JSON.parse(body) as unknown };
    },
    outcome: { status: 431, body: expect.objectContaining({ type: 'error', error_code: 431 }) },
  },
];

describe.each(CASES)('limits $what', ({ limits, abuse, outcome }) => {
  let daemon: TestDaemon;
  const ports = new Map<string, number>();

  beforeAll(async () => {
    daemon = await TestDaemon.create(
      {},
      {
        listeners: { limits: { ...LONG_TIMEOUTS, ...limits } },
        prepare: (adapter) => adapter.serveCore(new Endpoints()),
      },
    );
    await daemon.openUnix();
    for (const name of SERVERS) ports.set(name, await daemon.openTls(name));
  });
  afterAll(() => daemon.close());

  it.concurrent.each(LISTENERS)('on the listener %s', async (name) => {
    const port = ports.get(name);
    const socket =
      port === undefined
        ? await dialPlain({ path: daemon.socketPath })
        : await dialSecure({ port, host: '127.0.0.1' });
    expect(await abuse(socket)).toEqual(outcome);
  });
});
