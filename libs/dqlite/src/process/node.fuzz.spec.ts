/**
 * Fuzzes libdqlite's request parser, which a trusted peer can reach through the tunnel. Malformed input may crash the
 * database process (dqlite-protocol.md, "Rules"), which must then restart with all its data.
 */
import { connect } from 'node:net';
import { once } from 'node:events';
import * as fc from 'fast-check';
import { afterEach, expect, it } from 'vitest';
import { isDqliteError } from '../errors/index.js';
import { casesOf } from '../../test/fuzz/cases.fixture.js';
import { mutated } from '../../test/fuzz/mutated.fixture.js';
import { BOOTSTRAP_ID } from '../native/node-id.js';
import { eventually, freeAddress, temporaryDirectory } from '../native/node.fixture.js';
import { leaderOf, text, u32, u64 } from '../native/raw-client.fixture.js';
import { timeLimit } from '../time-limit.js';
import { DqliteProcess } from './dqlite-process.js';

/** How long a connection stays open after its last byte was sent. */
const LINGER_MS = 20;
const TIMEOUT_MS = 60_000;
/** ADD, ASSIGN, REMOVE and TRANSFER are excluded, because a peer is allowed to change the membership. */
const MEMBERSHIP = new Set([12, 13, 14, 15]);

const types = fc
  .oneof(fc.integer({ min: 0, max: 20 }), fc.integer({ min: 0, max: 255 }))
  .filter((type) => !MEMBERSHIP.has(type));

const bodies = mutated([
  u64(0),
  u64(1),
  Buffer.concat([text('rubbish'), u64(0), text('')]),
  Buffer.concat([u64(0), text('CREATE TABLE IF NOT EXISTS rubbish (a, b DATE, c BOOLEAN)')]),
  Buffer.concat([
    u64(0),
    text('INSERT INTO rubbish VALUES (?, ?, ?)'),
    Buffer.from([3, 1, 2, 3, 0, 0, 0, 0]),
    u64(1),
    u64(2),
    text('x'),
  ]),
  Buffer.concat([u64(0), text('SELECT * FROM rubbish')]),
  Buffer.concat([u32(0), u32(0), Buffer.from([2, 4, 5, 0, 0, 0, 0, 0]), u64(3), u64(0)]),
]);

/** A request whose header may state the wrong body length, and whose body may not be padded to whole words. */
const frames = fc
  .record({
    type: types,
    schema: fc.integer({ min: 0, max: 2 }),
    body: bodies,
    lengthError: fc.oneof(fc.constant(0), fc.integer({ min: -2, max: 1 << 20 })),
  })
  .map(({ type, schema, body, lengthError }) => {
    const header = Buffer.alloc(8);
    header.writeUInt32LE(Math.max(0, Math.ceil(body.length / 8) + lengthError));
    header[4] = type;
    header[5] = schema;
    return Buffer.concat([header, body]);
  });

const conversations = fc
  .tuple(mutated([u64(1)]), fc.array(frames, { maxLength: 6 }), fc.boolean())
  .map(([greeting, requests, hasValidVersion]) =>
    Buffer.concat([hasValidVersion ? u64(1) : greeting, ...requests]),
  );

let cleanUp: (() => Promise<void>) | undefined;
afterEach(() => cleanUp?.());

it('restarts with all data if malformed input from a peer crashes the database process', async () => {
  const address = await freeAddress();
  const host = new DqliteProcess();
  const directory = temporaryDirectory();
  cleanUp = async () => {
    await host.stop();
    directory.remove();
  };
  const crashes: unknown[] = [];
  host.onStatus((status, reason) => status === 'restarting' && crashes.push(reason));
  await host.start({
    id: BOOTSTRAP_ID,
    address,
    directory: directory.path,
    transport: { kind: 'tcp' },
    networkLatencyMs: 30,
  });
  const writer = await leaderOf([address]);
  await writer.openWarm('test');
  await writer.exec('CREATE TABLE kept (a)');
  await writer.exec('INSERT INTO kept VALUES (42)');
  writer.close();

  await fc.assert(
    fc.property(conversations, async (bytes) => {
      await eventually('the node running', () => host.status === 'running');
      await send(address, bytes);
    }),
    casesOf(0.5),
  );

  await eventually('the node running', () => host.status === 'running');
  const reader = await leaderOf([address]);
  await reader.openWarm('test');
  expect(await reader.integer('SELECT count(*) FROM kept WHERE a = 42')).toBe(1n);
  await reader.exec('INSERT INTO kept VALUES (43)');
  reader.close();
  expect(crashes.filter((reason) => !isDqliteError(reason, 'NODE_CRASHED'))).toEqual([]);
});

async function send(address: string, bytes: Buffer): Promise<void> {
  const [host = '', port] = address.split(':');
  const socket = connect({ host, port: Number(port) });
  socket.on('error', () => undefined).resume();
  try {
    await once(socket, 'connect', { signal: timeLimit(TIMEOUT_MS) });
    socket.write(bytes);
    await once(socket, 'close', { signal: timeLimit(LINGER_MS) });
  } catch {
    // The node may close the connection, crash, or wait for more input.
  } finally {
    socket.destroy();
  }
}
