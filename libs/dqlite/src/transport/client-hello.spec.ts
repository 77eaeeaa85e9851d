/** The ClientHello reader, on real messages split at any position and on arbitrary bytes. */
import { connect, createServer, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { ClientHelloReader, readClientHello, type ClientHello } from './client-hello.js';

const PROTOCOLS = ['x-microcluster-dqlite', 'http/1.1'];

/** Accepts one connection on a free port and hands it to `use`. */
async function withAccepted<T>(
  dial: (port: number) => Socket,
  use: (socket: Socket, dialed: Socket) => Promise<T>,
): Promise<T> {
  const server = createServer({ allowHalfOpen: true, pauseOnConnect: true });
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  const accepted = new Promise<Socket>((resolve) => {
    server.once('connection', resolve);
  });
  const bound = server.address();
  if (bound === null || typeof bound === 'string') throw new Error('no port');
  const { port } = bound;
  const dialed = dial(port);
  dialed.on('error', () => undefined);
  const socket = await accepted;
  try {
    return await use(socket, dialed);
  } finally {
    socket.destroy();
    dialed.destroy();
    await new Promise((resolve) => {
      server.close(resolve);
    });
  }
}

function realHello(alpn: string[] | undefined): Promise<Buffer> {
  return withAccepted(
    (port) => connectTls({ port, host: '127.0.0.1', ...(alpn ? { ALPNProtocols: alpn } : {}) }),
    (socket) =>
      new Promise((resolve) => {
        socket.once('data', resolve);
        socket.resume();
      }),
  );
}

function feed(segments: readonly Buffer[], maxBytes?: number): ClientHello | undefined {
  const reader = new ClientHelloReader(maxBytes);
  for (const segment of segments) {
    const hello = reader.push(segment);
    if (hello !== undefined) return hello;
  }
  return undefined;
}

function cut(bytes: Buffer, positions: readonly number[]): Buffer[] {
  const sorted = [0, ...[...positions].sort((a, b) => a - b), bytes.length];
  return sorted.slice(1).map((end, index) => bytes.subarray(sorted[index], end));
}

/** Splits the single record of a ClientHello into records of at most `size` bytes. */
function refragment(hello: Buffer, size: number): Buffer {
  const message = hello.subarray(5);
  const records: Buffer[] = [];
  for (let offset = 0; offset < message.length; offset += size) {
    const part = message.subarray(offset, offset + size);
    const header = Buffer.from([22, 3, 1, part.length >> 8, part.length & 255]);
    records.push(header, part);
  }
  return Buffer.concat(records);
}

describe('ClientHelloReader', () => {
  let offering: Buffer;
  let plain: Buffer;

  beforeAll(async () => {
    offering = await realHello(PROTOCOLS);
    plain = await realHello(undefined);
  });

  it("returns the protocols in the client's order", () => {
    expect(feed([offering])).toEqual({ alpn: PROTOCOLS, head: offering });
  });

  it('returns no protocols if the ALPN extension is missing', () => {
    expect(feed([plain])).toEqual({ alpn: [], head: plain });
  });

  it('handles any split into segments and records', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.nat({ max: offering.length }), { maxLength: 8 }),
        fc.integer({ min: 1, max: 600 }),
        (positions, recordSize) => {
          expect(feed(cut(offering, positions))?.alpn).toEqual(PROTOCOLS);
          const records = refragment(offering, recordSize);
          const hello = feed(cut(records, positions));
          expect(hello?.alpn).toEqual(PROTOCOLS);
        },
      ),
    );
  });

  it('keeps every byte, including those after the ClientHello', () => {
    const more = Buffer.concat([offering, Buffer.from('early data')]);

    expect(feed([more])?.head).toEqual(more);
  });

  it('waits for the rest of an incomplete ClientHello', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: offering.length - 1 }), (length) => {
        expect(feed([offering.subarray(0, length)])).toBeUndefined();
      }),
    );
  });

  it('never throws or reports our protocol for random bytes', async () => {
    await fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 10 }), (segments) => {
        const hello = feed(segments.map((segment) => Buffer.from(segment)));
        expect(hello?.alpn ?? []).not.toContain(PROTOCOLS[0]);
      }),
    );
  });

  it('survives a ClientHello with any byte changed', async () => {
    await fc.assert(
      fc.property(
        fc.nat({ max: offering.length - 1 }),
        fc.integer({ min: 0, max: 255 }),
        (at, to) => {
          const changed = Buffer.from(offering);
          changed[at] = to;
          const reader = new ClientHelloReader();
          expect(() => reader.push(changed)).not.toThrow();
        },
      ),
    );
  });

  it('immediately reports no protocols for data that is not TLS', () => {
    const request = Buffer.from('GET / HTTP/1.1\r\n');

    expect(feed([request])).toEqual({ alpn: [], head: request });
  });

  it('throws beyond the size limit', () => {
    const endless = Buffer.concat([
      Buffer.from([22, 3, 1, 0x40, 0, 1, 0, 0x80, 0]),
      Buffer.alloc(0x4000 - 4),
    ]);
    const reader = new ClientHelloReader();

    expect(() => {
      reader.push(endless);
      reader.push(endless);
    }).toThrow('longer than 16384 bytes');
  });
});

describe('readClientHello', () => {
  it('leaves the socket paused and loses no bytes', async () => {
    const hello = await realHello(PROTOCOLS);
    await withAccepted(
      (port) => connect(port, '127.0.0.1'),
      async (socket, dialed) => {
        dialed.write(hello.subarray(0, 7));
        const reading = readClientHello(socket);
        dialed.write(hello.subarray(7));
        const { alpn, head } = await reading;
        expect(alpn).toEqual(PROTOCOLS);
        socket.unshift(head);
        const replayed = await new Promise<Buffer>((resolve) => {
          socket.once('data', resolve);
          socket.resume();
        });

        expect(replayed).toEqual(hello);
      },
    );
  });

  it('destroys the socket of a peer that stays silent', async () => {
    await withAccepted(
      (port) => connect(port, '127.0.0.1'),
      async (socket) => {
        await expect(readClientHello(socket, { deadlineMs: 30 })).rejects.toThrow('within 30 ms');
        expect(socket.destroyed).toBe(true);
      },
    );
  });

  it('rejects if the peer disconnects', async () => {
    await withAccepted(
      (port) => connect(port, '127.0.0.1'),
      async (socket, dialed) => {
        dialed.end(Buffer.from([22, 3]));
        await expect(readClientHello(socket)).rejects.toThrow('disconnected');
      },
    );
  });
});
