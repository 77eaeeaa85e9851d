/** Tests passing sockets to the database process while the application's event loop is busy. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { afterEach, expect, it } from 'vitest';
import { selfSigned } from '../transport/certificates.fixture.js';
import { DQLITE_ALPN } from '../transport/upgrade.js';
import { DqliteProcess } from './dqlite-process.js';
import { clusterIdentity, startMember, type Member } from './member.fixture.js';

const CONNECTIONS = 40;
/** How long the event loop is blocked at a time. */
const BUSY_MS = 20;

/**
 * A peer with a separate event loop. It connects repeatedly, requests the leader, and reports the number of responses.
 */
const PEER = `
const { parentPort, workerData } = require('node:worker_threads');
const { connect } = require('node:tls');
const greeting = Buffer.alloc(24);
greeting.writeUInt8(1, 0);
greeting.writeUInt8(1, 8);
const request = () => new Promise((resolve) => {
  const socket = connect(workerData.tls, () => socket.write(greeting));
  socket.once('data', () => { resolve(1); socket.destroy(); });
  socket.on('error', () => undefined).once('close', () => resolve(0));
});
(async () => {
  let responses = 0;
  for (let at = 0; at < workerData.connections; at += 1) responses += await request();
  parentPort.postMessage(responses);
})();
`;

let member: Member | undefined;
afterEach(() => member?.close());

it('accepts every peer connection while the application is busy', async () => {
  const cluster = clusterIdentity();
  const [own, peer] = [selfSigned('one'), selfSigned('two')];
  member = await startMember(new DqliteProcess(), cluster, [own, peer], own);
  const tls = {
    host: '127.0.0.1',
    port: Number(member.address.split(':')[1]),
    cert: peer.certificate,
    key: peer.privateKey,
    rejectUnauthorized: false,
    ALPNProtocols: [DQLITE_ALPN],
  };
  const worker = new Worker(PEER, { eval: true, workerData: { tls, connections: CONNECTIONS } });
  const busy = setInterval(() => {
    const end = performance.now() + BUSY_MS;
    while (performance.now() < end);
  }, 1);
  try {
    expect(await once(worker, 'message')).toEqual([CONNECTIONS]);
  } finally {
    clearInterval(busy);
    await worker.terminate();
  }
});
