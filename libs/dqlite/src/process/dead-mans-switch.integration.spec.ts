/** Tests what the database process does while the application's event loop is blocked. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { freeAddress } from '../native/node.fixture.js';
import { RawClient } from '../native/raw-client.fixture.js';
import { timeLimit } from '../time-limit.js';
import { selfSigned } from '../transport/certificates.fixture.js';
import { DqliteProcess } from './dqlite-process.js';
import { clusterIdentity, startMember, type Member } from './member.fixture.js';

const WATCH = { intervalMs: 50, silenceMs: 2_000, transactionSilenceMs: 60_000 };

/** A leader with a spare. It disconnects its local clients when it considers the application hung. */
async function startLeader() {
  const own = selfSigned('one');
  const host = new DqliteProcess({ watch: WATCH });
  const member = await startMember(host, clusterIdentity(), [own], own);
  onTestFinished(() => member.close());
  const client = new RawClient(await host.dialLocal(timeLimit(60_000)));
  onTestFinished(() => client.close());
  await client.add(77n, await freeAddress());
  return { host, member, client };
}

async function acceptConnection({ server, address }: Member): Promise<Socket> {
  server.removeAllListeners('connection');
  const peer = connect(Number(address.split(':')[1]), '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void peer.destroy());
  const [socket] = await once(server, 'connection');
  return socket;
}

function blockEventLoop(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2 * WATCH.silenceMs);
}

it('keeps a transaction that begins while a socket is in transit to the database process', async () => {
  const { host, member, client } = await startLeader();

  host.acceptRaw(await acceptConnection(member), Buffer.alloc(0));
  host.reportTransaction(true);
  blockEventLoop();

  await expect(client.leader()).resolves.toMatchObject({ address: member.address });
});

it('disconnects the application if its last transaction has ended', async () => {
  const { host, member, client } = await startLeader();

  host.reportTransaction(true);
  host.acceptRaw(await acceptConnection(member), Buffer.alloc(0));
  host.reportTransaction(false);
  blockEventLoop();

  await expect(client.leader()).rejects.toThrow('connection closed');
});
