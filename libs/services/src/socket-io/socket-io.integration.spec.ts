import { once } from 'node:events';
import { Server } from 'socket.io';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { captureLog, deferred, of, startMember } from '../services.fixture.js';
import { ClusterIoAdapter, ClusterSocketIoModule } from './index.js';
import { connect, eventsOf, startServers } from './socket-io.fixture.js';

const MIB = 1024 * 1024;
const TIMEOUT_MS = 60_000;

const { Encoder, Decoder } = new Server()['_parser'];
class SetEncoder extends Encoder {
  constructor() {
    super((_key, value) => (value instanceof Set ? [...value] : value));
  }
}

let cluster, addresses, server, warnings;
beforeAll(async () => {
  ({ cluster, addresses, server, warnings } = await startServers({
    parser: { Encoder: SetEncoder, Decoder },
  }));
});
afterAll(() => cluster?.close());

const connectAll = (path = '') => Promise.all(addresses.map((address) => connect(address + path)));
const drops = () => warnings.filter(({ event }) => event === 'cluster-messages-dropped');
async function counted(outcome) {
  const pattern = new RegExp(`socket_io_messages_total{outcome="${outcome}"} (\\d+)`);
  return Number(pattern.exec(await of(cluster.member(1)).metrics())?.[1] ?? 0);
}

it('passes its options to IoAdapter', async () => {
  const { app } = await startMember({ imports: [ClusterSocketIoModule.forRoot()] });
  expect(new ClusterIoAdapter(app, { maxWaitingMessages: 2 }).maxWaitingMessages).toBe(2);
});

it("encodes broadcasts with the server's parser, and throws its errors", async () => {
  captureLog();
  const clients = await connectAll();
  server(1).emit('roles', new Set(['a']));
  expect(() => server(1).emit('id', 1n)).toThrow('BigInt');
  expect(await eventsOf(server(1), clients)).toEqual(clients.map(() => [['roles', ['a']]]));
  expect(drops()).toEqual([]);
});

it('completes a local broadcast with acknowledgments', async () => {
  const ids = (await connectAll()).map(({ id }) => id);
  expect(await server(1).local.to(ids).timeout(TIMEOUT_MS).emitWithAck('ask', 1)).toEqual([1]);
});

it('copies the arguments and responses of serverSideEmit()', async () => {
  for (const number of [2, 3]) server(number).on('echo', (value, respond) => respond(value));
  const value = { at: new Date(1), ids: new Map([[1n, Buffer.from('a')]]), list: [undefined] };
  expect(await server(1).serverSideEmitWithAck('echo', { ...value, method() {} })).toStrictEqual([
    value,
    value,
  ]);
});

it('fetches sockets with large, circular and unreadable data', async () => {
  const log = captureLog();
  const auth = { deep: JSON.parse('['.repeat(1_000) + ']'.repeat(1_000)) };
  const { id } = await connect(addresses[1], { auth });
  const socket = server(2).sockets.sockets.get(id);
  socket.data = {
    text: 'x'.repeat(6 * MIB),
    socket,
    get broken() {
      throw new Error('bug');
    },
  };
  const [{ data, handshake }] = await server(1).in(id).timeout(TIMEOUT_MS).fetchSockets();
  expect(Object.keys(data)).toEqual(['text']);
  expect(data.text).toHaveLength(6 * MIB);
  expect(handshake.headers.host).toBe(addresses[1]);
  expect(log).toEqual([
    expect.stringContaining(`(3 in total), such as handshake.auth of socket ${id}`),
  ]);
});

it.each([
  ['fetchSockets', (nsp) => nsp.fetchSockets(), [1, 2, 3]],
  ['emitWithAck', (nsp) => nsp.timeout(TIMEOUT_MS).emitWithAck('ask'), [1, 2, 3]],
  ['serverSideEmitWithAck', (nsp) => nsp.serverSideEmitWithAck('ask'), [0, 1, 2]],
])('includes all members in the first %s() of a new namespace', async (name, request, expected) => {
  const counts = [];
  for (const [at, address] of addresses.entries()) {
    const responses = deferred();
    server(at + 1)
      .of(new RegExp(`^/${name}$`))
      .on('connection', ({ nsp }) => {
        nsp.on('ask', (respond) => respond());
        responses.resolve(request(nsp));
      });
    await connect(`${address}/${name}`);
    counts.push((await responses).length);
  }
  expect(counts).toEqual(expected);
});

it('serves the last disconnect listener of a removed namespace', async () => {
  for (const number of [1, 2, 3]) server(number).of(/^\/removed$/);
  const [leaving, staying] = await connectAll('/removed');
  const nsp = server(1).of('/removed');
  const remaining = deferred();
  nsp.sockets.get(leaving.id).on('disconnect', () => remaining.resolve(nsp.fetchSockets()));
  leaving.close();
  expect(await remaining).toHaveLength(2);
  nsp.emit('left');
  await once(staying, 'left');
  expect(await server(2).of('/removed').fetchSockets()).toHaveLength(2);
});

it('delivers a burst and a large message', async () => {
  const clients = await connectAll();
  const sizes = [...Array.from({ length: 200 }, (_, at) => 100_000 + at), 5 * MIB];
  for (const size of sizes) server(1).emit('text', 'x'.repeat(size));
  for (const events of await eventsOf(server(1), clients)) {
    expect(events.map(([, text]) => text.length)).toEqual(sizes);
  }
});

it('logs and counts the messages that exceed the queue', async () => {
  const client = await connect(addresses[1]);
  for (let at = 0; at < 70; at += 1) server(1).to(client.id).emit('bytes', Buffer.alloc(1_000_000));
  const [events] = await eventsOf(server(1), [client]);
  expect(events).toHaveLength(67);
  expect(await counted('dropped')).toBe(3);
  expect(drops()).toMatchObject(
    ['n2', 'n3'].map((member) => ({ member, reason: 'queue-full', count: 3 })),
  );
});

it('logs and counts a message that is too large, and reports no success for it', async () => {
  const log = captureLog();
  const before = await counted('rejected');
  await expect(
    server(1)
      .to('empty')
      .timeout(1_000)
      .emitWithAck('ask', Buffer.alloc(48 * MIB)),
  ).rejects.toThrow('timed out');
  expect(await counted('rejected')).toBe(before + 1);
  expect(log).toEqual([expect.stringContaining('but the limit is')]);
});

it('accepts WebSockets and includes all members right after a restart', async () => {
  const { id } = await connect(addresses[0]);
  await cluster.stop(3);
  expect(await server(2).in(id).fetchSockets()).toHaveLength(1);
  await cluster.start(3);
  const [sockets, client] = await Promise.all([
    server(3).in(id).fetchSockets(),
    connect(addresses[2]),
  ]);
  expect(sockets).toHaveLength(1);
  expect(await server(1).in(client.id).fetchSockets()).toHaveLength(1);
});
