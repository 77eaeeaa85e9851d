/** Tests how a node reacts to the greeting of a restarted peer. */
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { expect, it } from 'vitest';
import { eventually, freeAddress, tcpNode, temporaryDirectory } from '../../native/node.fixture.js';
import { RawClient } from '../../native/raw-client.fixture.js';
import { parseHostAndPort } from '../../native/socket-address.js';
import { dialTcp } from '../../transport/dial.js';
import { greet } from './greeting.js';
import type { PeerDial } from '../peers/peer-dial.js';

const timeout = (): AbortSignal => AbortSignal.timeout(60_000);
const dial: PeerDial = async (address, signal) => ({
  stream: await dialTcp(address, signal),
  fingerprint: undefined,
});

/** Stands in for the peer: records connections and never responds. */
async function listen(address: string): Promise<{ server: Server; sockets: Socket[] }> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => undefined).resume());
  });
  server.listen(parseHostAndPort(address));
  await once(server, 'listening');
  return { server, sockets };
}

it('makes a node replace its dead connection to a restarted peer', async () => {
  const directory = temporaryDirectory();
  const [address, peerAddress] = [await freeAddress(), await freeAddress()];
  const node = tcpNode(address, directory.path);
  const peer = { id: 5n, address: peerAddress };
  let at = await listen(peerAddress);
  try {
    await node.start();
    await greet(peer, [address], dial, timeout());
    await eventually('the node has connected to its peer', () => at.sockets.length > 0);

    for (const socket of at.sockets) socket.destroy();
    at.server.close();
    at = await listen(peerAddress);
    await greet(peer, [address], dial, timeout());
    await eventually('the node has connected again', () => at.sockets.length > 0);

    const client = new RawClient(await dialTcp(address, timeout()));
    await expect(client.leader()).resolves.toMatchObject({ address });
    client.close();
  } finally {
    for (const socket of at.sockets) socket.destroy();
    at.server.close();
    await node.stop();
    node.close();
    directory.remove();
  }
});

it('skips an unreachable node', async () => {
  const peer = { id: 5n, address: await freeAddress() };

  await expect(greet(peer, [await freeAddress()], dial, timeout())).resolves.toBeUndefined();
});
