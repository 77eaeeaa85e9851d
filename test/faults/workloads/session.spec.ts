/** Tests how a client classifies responses, following the table in `docs/develop/retry-safely.md`. */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type RequestListener, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Session } from './session.js';

let directory: string;
let server: Server | undefined;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'faults-session-'));
});
afterEach(async () => {
  server?.closeAllConnections();
  server?.close();
  server = undefined;
  await rm(directory, { recursive: true });
});

const socketPath = (): string => join(directory, 's');

async function session(listener: RequestListener, timeoutMs?: number): Promise<Session> {
  server = createServer(listener).listen(socketPath());
  await once(server, 'listening');
  return new Session(0, { host: 0, daemon: { socketPath: socketPath() } }, timeoutMs);
}

function error(status: number, code: string): RequestListener {
  return (_request, response) => {
    response.writeHead(status, { 'x-microcluster-error': code }).end('{"error":"why"}');
  };
}

describe('a client classifies', () => {
  it('200 as a success, with its result', async () => {
    const client = await session((_request, response) => response.end('{"metadata":[1]}'));
    expect(await client.request('set', {})).toEqual({ outcome: 'ok', value: [1] });
  });

  it.each([
    [503, 'NO_LEADER'],
    [503, 'TIMEOUT'],
    [503, 'LEADERSHIP_LOST'],
    [503, 'ABORTED'],
    [409, 'CONSTRAINT'],
    [503, 'DATABASE_NOT_OPEN'],
  ])('%d with %s as failed without effect', async (status, code) => {
    const client = await session(error(status, code));
    expect(await client.request('set', {})).toMatchObject({ outcome: 'failed' });
  });

  it.each([
    [500, 'OUTCOME_UNKNOWN'],
    [503, 'NODE_CRASHED'],
    [500, ''],
  ])('%d with %j as unknown', async (status, code) => {
    const client = await session(error(status, code));
    expect(await client.request('set', {})).toMatchObject({ outcome: 'unknown' });
  });

  it('a refused connection as failed without effect', async () => {
    const unconnected = new Session(0, { host: 0, daemon: { socketPath: socketPath() } });
    expect(await unconnected.request('set', {})).toMatchObject({ outcome: 'failed' });
  });

  it.each<[string, RequestListener]>([
    ['the connection closes', (request) => request.socket.destroy()],
    ['the request times out', () => undefined],
  ])('the outcome as unknown when %s', async (_, listener) => {
    const client = await session(listener, 300);
    expect(await client.request('set', {})).toMatchObject({ outcome: 'unknown' });
  });
});
