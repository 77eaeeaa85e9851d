/** Clients that send requests without waiting for the responses, on every kind of listener. */
import path from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ListenerSet } from '../http/listeners/listener-set.js';
import { dialPlain, dialSecure, exchange } from '../http/listeners/raw-client.fixture.js';
import { TestApplication } from './application.fixture.js';

const [management, metrics, web, cluster] = await Promise.all(
  Array.from({ length: 4 }, () => freeAddress()),
);
let started: TestApplication;

beforeAll(async () => {
  started = await TestApplication.start({
    management: { address: `http://${management}` },
    metrics: { address: metrics },
    preInitListenAddress: cluster,
  });
  await started.app.get(ListenerSet).openPublic({ name: 'web', address: web });
});
afterAll(() => started[Symbol.asyncDispose]());

const at = (address: string) => ({ host: address.split(':')[0], port: +address.split(':')[1] });
const get = (headers = '') => `GET /core/1.0/livez HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n`;
const LAST = get('Connection: close\r\n');
const responsesIn = (text: string) => text.split('HTTP/1.1 ').length - 1;

describe.each([
  [
    'the control socket',
    32,
    () => dialPlain({ path: path.join(started.directory, 'control.socket') }),
  ],
  ['a cluster listener', 32, () => dialSecure(at(cluster))],
  ['the management server', 32, () => dialPlain(at(management))],
  ['the metrics listener', 32, () => dialPlain(at(metrics))],
  ['a public server', 128, () => dialPlain(at(web))],
])('%s', (_, limit, dial) => {
  async function connect() {
    const socket = await dial();
    onTestFinished(() => void socket.destroy());
    return socket.setMaxListeners(0);
  }

  it('serves repeated batches of pipelined requests within the limit', async () => {
    const socket = await connect();
    const allResponses = { test: (text: string) => responsesIn(text) === limit } as RegExp;
    for (let batch = 0; batch < 3; batch += 1) {
      expect(responsesIn(await exchange(socket, get().repeat(limit), allResponses))).toBe(limit);
    }
  });

  it('disconnects a client that exceeds the limit, and serves the next one', async () => {
    expect(responsesIn(await exchange(await connect(), get().repeat(999) + LAST))).toBeLessThan(
      1000,
    );
    expect(responsesIn(await exchange(await connect(), LAST))).toBe(1);
  });

  it.each([
    get('Connection: Upgrade, close\r\nUpgrade: websocket\r\n'),
    'CONNECT localhost:1 HTTP/1.1\r\nHost: localhost\r\n\r\n',
  ])('survives an upgrade behind unanswered requests: %j', async (upgrade) => {
    expect(await exchange(await connect(), get().repeat(2) + upgrade)).not.toContain(' 101 ');
    expect(responsesIn(await exchange(await connect(), LAST))).toBe(1);
  });
});
