/** Tests when a keep-alive connection is reused and when a new one is opened. */
import { once } from 'node:events';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { generateKeyPair, type KeyPair } from '../state/certificates/generate.js';
import { memberEndpoint } from './endpoint.js';
import { HttpConnection, KeepAliveConnection } from './http-connection.js';
import { MicroclusterClient, withTransport } from './microcluster-client.js';
import {
  failure,
  startRecordingServer,
  success,
  type RecordingServer,
} from './recording-server.fixture.js';

let keyPair: KeyPair;
let server: RecordingServer;
let keepAlive: KeepAliveConnection;
let client: MicroclusterClient;

beforeEach(async () => {
  keyPair = await generateKeyPair({ commonName: 'cluster' });
  server = await startRecordingServer({ keyPair });
  keepAlive = new KeepAliveConnection();
  client = keepAliveClient();
});
afterEach(async () => {
  keepAlive.close();
  await client.close();
  await server.close();
});

function keepAliveClient(): MicroclusterClient {
  const address = `127.0.0.1:${server.port}`;
  const made = new MicroclusterClient({ address, trusted: keyPair.certificate, timeoutMs: 10_000 });
  withTransport(made, { keepAlive });
  return made;
}

const read = () => client.request('GET', '/core/1.0/x');

describe('HttpConnection', () => {
  it('rejects a request if the socket that was opened for it has already closed', async () => {
    const { signal } = new AbortController();
    const address = `127.0.0.1:${server.port}`;
    const endpoint = memberEndpoint({ address, trusted: keyPair.certificate });
    const socket = await endpoint.connect(signal);
    await once(socket.destroy(), 'close');
    const connection = await HttpConnection.to(
      { ...endpoint, connect: async () => socket },
      { maxReplyBytes: -1, staysOpen: false },
    );

    const response = connection.request({ method: 'GET', path: '/', signal });

    await expect(response).rejects.toThrow('The connection has closed');
  });
});

describe('KeepAliveConnection', () => {
  it('is reused for sequential requests, across clients and after an error response', async () => {
    await read();
    server.respond = () => ({ status: 404, text: failure(404, 'not found') });
    await expect(read()).rejects.toMatchObject({ status: 404 });
    server.respond = () => ({ text: success('1') });
    const other = keepAliveClient();
    expect(await other.request('GET', '/core/1.0/x')).toBe(1);
    await other.close();
    expect(await read()).toBe(1);
    expect(server.connections).toHaveLength(1);
  });

  it('does not make concurrent requests wait for each other', async () => {
    await read();
    const waiting: (() => void)[] = [];
    const both = new Promise<void>((resolve) => {
      server.respond = (_request, reply) => {
        waiting.push(() => reply.end(success()));
        if (waiting.length === 2) resolve();
        return undefined;
      };
    });
    const calls = [read(), read()];
    await both;
    for (const respond of waiting) respond();
    await Promise.all(calls);
    expect(server.connections).toHaveLength(2);
  });

  it('reconnects if the server has closed it', async () => {
    await read();
    const [first] = server.connections;
    first?.destroy();
    await read();
    expect(server.connections).toHaveLength(2);
  });

  it('retries a request if the server closes the reused connection without responding', async () => {
    await read();
    server.respond = (_request, reply) => {
      server.respond = () => ({ text: success('"again"') });
      reply.socket?.destroy();
      return undefined;
    };
    expect(await read()).toBe('again');
    expect(server.requests).toHaveLength(3);
  });

  it('does not retry a request on a new connection', async () => {
    server.respond = (_request, reply) => {
      reply.socket?.destroy();
      return undefined;
    };
    await expect(read()).rejects.toMatchObject({ code: 'DISCONNECTED' });
    expect(server.requests).toHaveLength(1);
  });

  it('sends non-idempotent requests on dedicated connections', async () => {
    await read();
    await client.request('POST', '/core/1.0/x', { body: {} });
    await read();
    expect(server.connections).toHaveLength(2);
    expect(server.requests[1]?.headers.connection).toBe('close');
  });

  it('closes a connection that is in use once its request finishes', async () => {
    server.respond = () => {
      keepAlive.close();
      return { text: success() };
    };
    await read();
    const [connection] = server.connections;
    if (connection?.destroyed === false) await once(connection, 'close');
    expect(connection?.destroyed).toBe(true);
  });
});
