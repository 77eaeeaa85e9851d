/**
 * A client on another host that opens a write transaction and prints `begun`. The test then partitions it.
 *
 * Arguments: the member's address, its state directory, the kind of tunnel (`ours` or `go`), and whether the client
 * waits for a slow query (`waits`) or is idle (`rests`), possibly with further
 * connections in the write queue (`queues`). It commits when its standard input ends, and prints `committed`.
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from 'node:tls';
import { DqliteConnection, dialTunnel, isDqliteError } from '@microcluster/dqlite';

const [address = '', stateDir = '', kind = '', what = ''] = process.argv.slice(2);
const file = (name) => readFile(join(stateDir, name), 'utf8');
const identity = { certificate: await file('server.crt'), privateKey: await file('server.key') };
const trusted = await file('cluster.crt');

/** Without our ALPN name, the daemon accepts the connection instead of the database process. */
async function dialAsGo() {
  const [host, port] = address.split(':');
  const { certificate: cert, privateKey: key } = identity;
  const socket = connect({ host, port: Number(port), cert, key, rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  socket.write(
    `POST /core/internal/database HTTP/1.1\r\nHost: ${address}\r\nContent-Length: 0\r\nUpgrade: dqlite\r\nX-Dqlite-Version: 1\r\n\r\n`,
  );
  await once(socket, 'readable');
  const response = String(socket.read());
  if (!/^HTTP\/1.1 101 [^]*\r\n\r\n$/.test(response)) throw new Error(response);
  return socket;
}

/** Retries on BUSY, because the member itself writes from time to time. */
async function begin() {
  for (const limit = AbortSignal.timeout(30_000); ;) {
    try {
      await connection.exec('BEGIN IMMEDIATE');
      return;
    } catch (error) {
      if (!isDqliteError(error, 'BUSY') || limit.aborted) throw error;
      await pause(20);
    }
  }
}

async function open() {
  const opened = await DqliteConnection.connect({
    address,
    dial: (_, signal) =>
      kind === 'go' ? dialAsGo() : dialTunnel({ address, identity, trusted, signal }),
  });
  await opened.open('db.bin');
  return opened;
}

const connection = await open();
const waiters = await Promise.all(Array.from({ length: what === 'queues' ? 15 : 0 }, open));
for (const waiter of waiters) await waiter.query('PRAGMA microcluster_extensions');
await begin();
for (const waiter of waiters)
  waiter.exec('BEGIN IMMEDIATE', [], { deadlineMs: 600_000 }).catch(() => undefined);
await connection.query('SELECT 1');
console.log('begun');
if (what === 'waits') {
  const slow =
    'WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 3000000) SELECT count(*) FROM c';
  connection.query(slow, [], { deadlineMs: 600_000 }).then(
    () => console.log('responded'),
    () => undefined, // expected after the partition
  );
}
await once(process.stdin.resume(), 'end');
await connection.exec('COMMIT');
console.log('committed');
