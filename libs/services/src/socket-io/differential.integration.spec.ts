/** Runs the same operations on three members and on one server with Socket.IO's in-memory adapter. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { Server } from 'socket.io';
import { expect, it, onTestFinished } from 'vitest';
import { captureLog } from '../services.fixture.js';
import { connect, eventsOf, startServers } from './socket-io.fixture.js';

const SEED = Number(process.env.FUZZ_SEED ?? 1);
const TIMEOUT_MS = 60_000;

const nested = (leaf) =>
  fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 2 },
      leaf,
      fc.array(tie('value'), { maxLength: 2 }),
      fc
        .array(
          fc.tuple(fc.constantFrom('a', '', '__proto__', 'constructor', 'toJSON'), tie('value')),
          { maxLength: 2 },
        )
        .map(Object.fromEntries),
    ),
  })).value;
/** Values that `socket.data` keeps. */
const kept = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.date(),
  fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  fc.constantFrom(
    null,
    true,
    1.5,
    2 ** 60,
    NaN,
    -Infinity,
    `\uFEFF${'x'.repeat(300)}\uD800`,
    new Map([[1, 2]]),
    new Set(['a']),
    ['date', '0'],
  ),
);
const payload = nested(
  fc.oneof(
    kept,
    fc.constantFrom(
      undefined,
      [() => 1],
      { method() {} },
      Symbol('a'),
      /a/,
      new Error('a'),
      new URL('http://localhost/'),
      Object('boxed'),
      Promise.resolve(),
      new Uint16Array([1, 2, 3]).subarray(1),
      new ArrayBuffer(2),
      { toJSON: (key) => `at ${key}` },
      { toJSON: () => ({ bytes: Buffer.from('a') }) },
      JSON.parse('['.repeat(80) + ']'.repeat(80)),
    ),
  ),
);
const ROOMS = ['a', 'b', '__proto__', 7];
const show = (value) => inspect(value, { depth: null, breakLength: Infinity });

const OPERATIONS = {
  emit: (target, { values }) => target.emit('event', ...values),
  emitAndChange(target, { values }) {
    const changing = { values };
    target.emit('event', changing);
    changing.values = 'changed';
  },
  ask: async (target, { values }) =>
    (await target.timeout(TIMEOUT_MS).emitWithAck('ask', ...values)).map(show),
  join: (target, { room }) => target.socketsJoin(room),
  leave: (target, { room }) => target.socketsLeave(room),
  async fetch(target, { data }, socket) {
    socket.data = data;
    const sockets = await target.timeout(TIMEOUT_MS).fetchSockets();
    return sockets
      .map((found) => show([found.handshake.auth, [...found.rooms].slice(1), found.data]))
      .toSorted();
  },
};
const step = fc.record({
  operation: fc.constantFrom(...Object.keys(OPERATIONS)),
  sender: fc.nat(5),
  excludesSender: fc.boolean(),
  to: fc.subarray(ROOMS, { maxLength: 2 }),
  except: fc.subarray(ROOMS, { maxLength: 1 }),
  room: fc.constantFrom(...ROOMS),
  values: fc.array(payload, { maxLength: 2 }),
  data: nested(fc.oneof(kept, fc.bigInt())),
});

/** Connects six clients. Returns a function that runs a step, and describes all its effects. */
async function runnerOn(servers, addresses) {
  const clients = await Promise.all(
    [0, 1, 2, 3, 4, 5].map((at) => connect(addresses[at % addresses.length], { auth: { at } })),
  );
  return async ({ operation, sender, excludesSender, to, except, ...input }) => {
    const server = servers[sender % servers.length];
    const socket = server.sockets.sockets.get(clients[sender].id);
    const target = (excludesSender ? socket : server).to(to).except(except);
    const result = OPERATIONS[operation](target, input, socket);
    socket.emit('afterward');
    return { result: await result, events: (await eventsOf(server, clients)).map(show) };
  };
}

it(`behaves like the in-memory adapter (seed ${SEED})`, async () => {
  const log = captureLog();
  const { cluster, addresses, server } = await startServers();
  onTestFinished(() => cluster.close());
  const http = createServer().listen(0, '127.0.0.1');
  const original = new Server(http);
  onTestFinished(() => original.close());
  await once(http, 'listening');

  const actual = await runnerOn([1, 2, 3].map(server), addresses);
  const expected = await runnerOn([original], [`127.0.0.1:${http.address().port}`]);
  for (const input of await fc.sample(step, { seed: SEED, numRuns: 600 })) {
    expect({ input, ...(await actual(input)) }).toEqual({ input, ...(await expected(input)) });
  }
  expect(log).toEqual([]);
});
