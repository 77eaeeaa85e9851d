/** A listener on all interfaces, which clients reach at two loopback IPs. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Address } from '../../protocol/address.js';
import { allInterfaces } from '../../settings/member-addresses.js';
import { CoreRoute } from '../core-router/core-route.js';
import { TestDaemon } from '../routing/daemon.fixture.js';
import {
  dialSecure,
  exchange,
  parseResponse,
  readUntil,
  requestText,
} from './raw-client.fixture.js';

const [KEPT, CLOSED] = ['127.0.0.1', '127.0.0.2'];
const SLOW = requestText('GET', '/core/1.0/slow', { Connection: '' });

class Endpoints {
  readonly pending: (() => void)[] = [];

  @CoreRoute('GET', '/core/1.0/slow', { allowUntrusted: true })
  slow() {
    return new Promise<void>((resolve) => this.pending.push(resolve));
  }
}

let daemon: TestDaemon;
let endpoints: Endpoints;
let port: number;

beforeEach(async () => {
  endpoints = new Endpoints();
  daemon = await TestDaemon.create({}, { prepare: (adapter) => adapter.serveCore(endpoints) });
  const address = `${allInterfaces()}:0`;
  await daemon.listeners.openTls({ name: 'core', address, keyPair: daemon.memberPair });
  ({ port } = Address.parse(daemon.listeners.addressOf('core')));
});

afterEach(async () => {
  for (const finish of endpoints.pending) finish();
  await daemon.close();
});

it('finishes the requests at the IP, closes its connections and rejects new ones', async () => {
  const response = exchange(await dialSecure({ host: CLOSED, port }), SLOW);
  await expect.poll(() => endpoints.pending).toHaveLength(1);
  const stopped = daemon.listeners.stopServingAt(CLOSED, 600_000);
  await expect(dialSecure({ host: CLOSED, port })).rejects.toMatchObject({ code: 'ECONNRESET' });
  endpoints.pending[0]();
  expect(parseResponse(await response)).toMatchObject({
    status: 200,
    headers: { connection: 'close' },
  });
  await stopped;
});

it('destroys its remaining connections at the deadline, and none at another IP', async () => {
  const [closed, kept] = await Promise.all(
    [CLOSED, KEPT].map((host) => dialSecure({ host, port })),
  );
  for (const socket of [closed, kept]) socket.write(SLOW);
  await expect.poll(() => endpoints.pending).toHaveLength(2);
  await daemon.listeners.stopServingAt(CLOSED, 20);
  expect(await readUntil(closed)).toBe('');
  for (const finish of endpoints.pending) finish();
  expect(parseResponse(await readUntil(kept, /\}\n$/))).toMatchObject({
    status: 200,
    headers: { connection: 'keep-alive' },
  });
  (await dialSecure({ host: KEPT, port })).destroy();
});
