/** Tests how connections are closed when a peer disconnects or a node stops. */
import { once } from 'node:events';
import { duplexPair, type Duplex } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { POSITION_FLAG, WORD } from '../../wire/constants.js';
import { frame, response, wireValue } from '../../wire/server-side.fixture.js';
import { encodeStopNotice } from '../../wire/stop-notice.js';
import { Connections } from './connections.js';

const LONG_MS = 60_000;
const VERSION = Buffer.alloc(8, 1);
/** A client request, which is any request whose type is not 11. */
const REQUEST = frame(8, Buffer.alloc(8));
const RESULT = response.result(1n, 1);
const NOTICE = encodeStopNotice();

function rowsWithPosition(done: boolean): Buffer {
  const rows = response.rows(['a'], [[wireValue.integer(1n)]], done);
  const whole = frame(rows[4], Buffer.concat([rows.subarray(8), Buffer.alloc(5 * WORD)]));
  whole.writeUInt16LE(POSITION_FLAG.present | POSITION_FLAG.identity, 6);
  return whole;
}

it('tells the node that a peer has ended its stream before it was joined', async () => {
  const [outside, peer] = duplexPair();
  const [inside, local] = duplexPair();
  outside.end();
  await once(peer.resume(), 'end');

  new Connections().join('c2', peer, inside);

  await expect(local.toArray()).resolves.toEqual([]);
});

describe('draining clients', () => {
  let connections: Connections<string>;
  let client: Duplex;
  let local: Duplex;

  beforeEach(async () => {
    connections = new Connections();
    const [outside, peer] = duplexPair();
    const [inside, served] = duplexPair();
    client = outside;
    local = served;
    connections.join('c2', peer, inside);
    client.write(Buffer.concat([VERSION, REQUEST]));
    await once(local, 'data');
  });
  afterEach(() => connections.closeWhere(() => true));

  /** Everything that the client receives. Its stream stays open. */
  async function received(): Promise<Buffer> {
    const chunks: Buffer[] = [];
    await once(
      client.on('data', (chunk) => chunks.push(chunk)),
      'end',
    );
    return Buffer.concat(chunks);
  }

  it.each([
    ['a result', 1, [RESULT]],
    ['the results of a pipeline', 2, [RESULT, RESULT]],
    ['all parts of a result with positions', 1, [rowsWithPosition(false), rowsWithPosition(true)]],
  ])('sends the stop notice after %s', async (_name, requests, responses) => {
    if (requests > 1) await Promise.all([once(local, 'data'), client.write(REQUEST)]);
    const all = received();

    void connections.drainClients(LONG_MS);
    for (const byte of Buffer.concat(responses)) local.write(Buffer.of(byte));

    expect(await all).toEqual(Buffer.concat([...responses, NOTICE]));
  });

  it('passes no request to the node after the notice, and waits until the client closes', async () => {
    const all = received();
    await Promise.all([once(client, 'data'), local.write(RESULT)]);
    const requests = local.pause().toArray();

    const drained = connections.drainClients(LONG_MS);
    client.write(REQUEST);

    expect(await all).toEqual(Buffer.concat([RESULT, NOTICE]));
    expect(connections.size).toBe(1);
    local.end();
    client.end();
    expect(await requests).toEqual([]);
    await drained;
    expect(connections.size).toBe(0);
  });

  it('rejects new connections', () => {
    const [peer, inside] = [duplexPair()[0], duplexPair()[0]];
    void connections.drainClients(LONG_MS);

    connections.join('c3', peer, inside);

    expect([peer.destroyed, inside.destroyed]).toEqual([true, true]);
  });

  it('stops waiting for a response on timeout, and sends no notice', async () => {
    await connections.drainClients(20);
    expect(connections.size).toBe(1);
    expect(client.read()).toBeNull();
  });
});
