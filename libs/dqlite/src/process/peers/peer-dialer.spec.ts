import { once } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { dialTcp } from '../../transport/dial.js';
import { socketFromDescriptor } from '../../compat/node/sockets.js';
import { PeerDialer } from './peer-dialer.js';
import { grantedVote, preamble } from '../raft-workarounds/raft-messages.js';

const SELF = preamble({ id: 7n, address: '127.0.0.1:9001' });
const [APPEND_ENTRIES, INSTALL_SNAPSHOT] = [1n, 5n];

const words = (...values: readonly (bigint | number)[]) =>
  Buffer.from(BigUint64Array.from(values, BigInt).buffer);

/** An AppendEntries request with one entry of `bytes` bytes. */
function appendEntries(bytes: number): Buffer {
  const entry = words(3, BigInt(bytes) << 32n);
  return Buffer.concat([
    words(APPEND_ENTRIES, 64, 3, 10, 3, 10, 1),
    entry,
    words(0),
    Buffer.alloc(bytes, 0xee),
  ]);
}

const ended = (socket: Socket) =>
  new Promise<void>((resolve) => {
    socket
      .resume()
      .once('end', resolve)
      .once('close', () => resolve());
  });

let server: Server;
let dialer: PeerDialer;
let local: Socket;

async function listen(port = 0): Promise<number> {
  server = createServer({ allowHalfOpen: true });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

async function accept(): Promise<Socket> {
  const [peer] = await once(server, 'connection');
  return peer.on('error', () => undefined);
}

async function received(peer: Socket, bytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  while (Buffer.concat(chunks).length < bytes) chunks.push((await once(peer, 'data'))[0]);
  return Buffer.concat(chunks);
}

beforeEach(async () => {
  const port = await listen();
  dialer = new PeerDialer(async (address, signal) => ({
    stream: await dialTcp(address, signal),
    fingerprint: undefined,
  }));
  local = socketFromDescriptor(dialer.connect(`127.0.0.1:${port}`)).on('error', () => undefined);
});

afterEach(() => {
  local.destroy();
  dialer.close();
  server.close();
});

it('reconnects after a connection closes, and repeats the preamble', async () => {
  const [one, two, three] = [grantedVote(1n, false), grantedVote(2n, true), grantedVote(3n, false)];
  local.write(Buffer.concat([SELF, one]));
  const first = await accept();
  expect(await received(first, SELF.length + 1)).toEqual(Buffer.concat([SELF, one]));
  first.end();
  await once(first.resume(), 'close');

  local.write(two);
  const second = await accept();
  const both = received(second, SELF.length + 2 * two.length);
  local.write(three);

  expect(await both).toEqual(Buffer.concat([SELF, two, three]));
});

it('drops the rest of a message whose beginning was lost', async () => {
  const long = appendEntries(100_000);
  local.write(Buffer.concat([SELF, long.subarray(0, 50_000)]));
  const first = await accept();
  await received(first, 50_000);
  first.destroy();
  await once(first, 'close');

  const vote = grantedVote(4n, false);
  local.write(Buffer.concat([long.subarray(50_000), vote]));

  expect(await received(await accept(), SELF.length + 1)).toEqual(Buffer.concat([SELF, vote]));
});

it('drops messages to an offline peer, and connects as soon as it is online', async () => {
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  local.write(Buffer.concat([SELF, appendEntries(80)]));
  local.write(appendEntries(4_000));
  await listen(port);

  const vote = grantedVote(4n, false);
  const writing = setInterval(() => local.write(vote), 5);
  const peer = await accept();
  clearInterval(writing);

  const sent = await received(peer, SELF.length + vote.length);
  expect(sent.subarray(0, SELF.length)).toEqual(SELF);
  expect(local.destroyed).toBe(false);
});

it.each([
  [
    'a snapshot',
    Buffer.concat([words(INSTALL_SNAPSHOT, 64, 3, 80, 3, 5, 8, 0, 80, 0), Buffer.alloc(80)]),
  ],
  ['a very large entry', appendEntries(17 * 1024 * 1024)],
])('disconnects the node after dropping %s', async (_what, message) => {
  server.close();
  await once(server, 'close');
  const closed = ended(local);
  local.write(Buffer.concat([SELF, message]));

  await closed;
  expect(local.readableEnded || local.closed).toBe(true);
});
