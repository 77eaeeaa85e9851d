/** Tests how connections are closed when a peer disconnects or a node stops. */
import { once } from 'node:events';
import { duplexPair, type Duplex } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Connections } from './connections.js';

const LONG_MS = 60_000;
/** The protocol version and a client request, which is any request whose type is not 11. */
const REQUEST = Buffer.concat([
  Buffer.alloc(8, 1),
  Buffer.from([1, 0, 0, 0, 8, 0, 0, 0]),
  Buffer.alloc(8),
]);

it('tells the engine that a peer has ended its stream before it was joined', async () => {
  const [outside, peer] = duplexPair();
  const [inside, engine] = duplexPair();
  outside.end();
  await once(peer.resume(), 'end');

  new Connections().join('c2', peer, inside);

  await expect(engine.toArray()).resolves.toEqual([]);
});

describe('draining clients', () => {
  let connections: Connections<string>;
  let client: Duplex;
  let engine: Duplex;

  beforeEach(async () => {
    connections = new Connections();
    const [outside, peer] = duplexPair();
    const [inside, served] = duplexPair();
    client = outside;
    engine = served;
    connections.join('c2', peer, inside);
    client.write(REQUEST);
    await once(engine, 'data');
  });
  afterEach(() => connections.closeWhere(() => true));

  it('waits for an outstanding response', async () => {
    const response = once(client, 'data');
    const drained = connections.drainClients(LONG_MS);
    engine.write('committed');
    await drained;
    expect(await response).toEqual([Buffer.from('committed')]);
    expect(connections.size).toBe(0);
  });

  it('disconnects a client that has received its response', async () => {
    engine.write('committed');
    await once(client, 'data');
    await connections.drainClients(LONG_MS);
    expect(connections.size).toBe(0);
  });

  it('stops waiting for a response on timeout', async () => {
    await connections.drainClients(20);
    expect(connections.size).toBe(1);
  });
});
