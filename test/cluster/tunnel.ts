/** Opens a raw tunnel to a member's database, as a Go member does or as Nest members do. */
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { connect } from 'node:tls';
import { dialTunnel } from '@microcluster/dqlite';
import type { Daemon } from '../support/daemon.js';

const TIMEOUT_MS = 60_000;

/** The exact response that grants a tunnel. Nothing else may precede the database's own bytes. */
export const GRANTED = 'HTTP/1.1 101 Switching Protocols\r\nUpgrade: dqlite\r\n\r\n';

/** Sends a Go member's tunnel request: no ALPN and no `Connection: Upgrade`. */
export async function dialAsGo(caller: Daemon, to: Daemon): Promise<Duplex> {
  const [host = '', port] = to.address.split(':');
  const socket = connect({
    host,
    port: Number(port),
    cert: await caller.file('server.crt'),
    key: await caller.file('server.key'),
    rejectUnauthorized: false,
    minVersion: 'TLSv1.3',
  });
  await once(socket, 'secureConnect', { signal: AbortSignal.timeout(TIMEOUT_MS) });
  socket.write(
    `POST /core/internal/database HTTP/1.1\r\nHost: ${to.address}\r\nUser-Agent: Go-http-client/1.1\r\nContent-Length: 0\r\nUpgrade: dqlite\r\nX-Dqlite-Version: 1\r\n\r\n`,
  );
  return socket;
}

/** Dials as Nest members do: an ALPN name selects the database. */
export async function dialAsOurs(caller: Daemon, to: Daemon): Promise<Duplex> {
  return dialTunnel({
    address: to.address,
    identity: {
      certificate: await caller.file('server.crt'),
      privateKey: await caller.file('server.key'),
    },
    trusted: await to.file('cluster.crt'),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
}

/** Reads exactly `length` bytes. */
export async function readExactly(stream: Duplex, length: number): Promise<Buffer> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  for (;;) {
    const chunk: unknown = stream.read(length);
    if (Buffer.isBuffer(chunk) && chunk.length === length) return chunk;
    if (stream.readableEnded || stream.destroyed) throw new Error('the peer closed the tunnel');
    await once(stream, 'readable', { signal });
  }
}

/** Sends the handshake and a leader request (dqlite-protocol.md, "Requests"). Returns the type of the response. */
export async function requestLeader(stream: Duplex): Promise<number> {
  const greeting = Buffer.alloc(8);
  greeting.writeBigUInt64LE(1n);
  const head = Buffer.alloc(8);
  head.writeUInt32LE(1, 0); // a body of one word; type 0 is the leader request
  stream.write(Buffer.concat([greeting, head, Buffer.alloc(8)]));
  const response = await readExactly(stream, 8);
  await readExactly(stream, response.readUInt32LE(0) * 8);
  return response.readUInt8(4);
}
