/** Tests the gate while unauthenticated clients hold handshakes open. */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { selfSigned } from '../../transport/certificates.fixture.js';
import { DQLITE_ALPN } from '../../transport/upgrade.js';
import { InboundConnections } from './inbound-connections.js';
import { Trust } from './trust.js';

/** The gate's limit on concurrent handshakes. */
const FULL = 128;

const cluster = selfSigned('cluster.test');
const member = selfSigned('member.test');

describe('InboundConnections', () => {
  const dialed: Socket[] = [];
  let accepted = 0;
  let port = 0;
  const inbound = new InboundConnections(
    new Trust({
      identity: member,
      serving: cluster,
      trustedServers: [cluster.certificate],
      trustedPeers: [member.certificate],
    }),
    {
      connectAsPeer: () => {
        throw new Error('the node is not running');
      },
      activeLeader: () => Promise.resolve(0n),
    },
  );
  const server = createServer((socket) => {
    accepted += 1;
    inbound.accept(socket, Buffer.alloc(0));
  });

  beforeEach(async () => {
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const bound = server.address();
    if (bound === null || typeof bound === 'string') throw new Error('no port');
    port = bound.port;
  });

  afterEach(async () => {
    inbound.close();
    for (const socket of dialed.splice(0)) socket.destroy();
    server.close();
    await once(server, 'close');
  });

  function dial(): Socket {
    const socket = connect(port, '127.0.0.1');
    socket.on('error', () => undefined);
    dialed.push(socket);
    return socket;
  }

  function startHandshake(): TLSSocket {
    const socket = connectTls({
      socket: dial(),
      cert: member.certificate,
      key: member.privateKey,
      rejectUnauthorized: false,
      ALPNProtocols: [DQLITE_ALPN],
    });
    socket.on('error', () => undefined);
    return socket;
  }

  it('admits a member while idle unauthenticated clients occupy all handshake slots', async () => {
    const first = dial();
    await expect.poll(() => accepted).toBe(1);
    const ended = once(first.resume(), 'close');
    for (let count = 1; count < FULL; count += 1) dial();
    await expect.poll(() => accepted).toBe(FULL);
    expect(first.readableEnded).toBe(false);

    const peer = startHandshake();
    await once(peer, 'secureConnect');

    expect(peer.alpnProtocol).toBe(DQLITE_ALPN);
    // The oldest handshake was evicted.
    await ended;
    expect(dialed.filter(({ destroyed }) => destroyed)).toContain(first);
  });
});
