/** A client that sends a large body receives the response, however early the server sends it. */
import { Body, Controller, Post } from '@nestjs/common';
import { request as httpRequest, type ClientRequest, type RequestOptions } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CoreApi, ServeUnix } from '../access/decorators.js';
import { CoreRoute } from '../core-router/core-route.js';
import { TestDaemon } from '../routing/daemon.fixture.js';
import { dialPlain, parseResponse, readUntil } from './raw-client.fixture.js';

const BODY = ' '.repeat(6 * 1024 * 1024);

class Endpoints {
  @CoreRoute('POST', '/core/1.0/sink')
  sink() {
    return {};
  }
}

@CoreApi()
@ServeUnix()
@Controller('sink')
class SinkController {
  @Post() sink(@Body() body: unknown): unknown {
    return body;
  }
}

let daemon: TestDaemon;
let port: number;

beforeAll(async () => {
  daemon = await TestDaemon.create(
    { controllers: [SinkController] },
    { prepare: (adapter) => adapter.serveCore(new Endpoints()) },
  );
  await daemon.openUnix();
  port = await daemon.openTls('core');
});
afterAll(() => daemon.close());

async function send(open: (options: RequestOptions) => ClientRequest, path: string) {
  const headers = { 'Content-Type': 'application/json', 'Content-Length': BODY.length };
  const outgoing = open({ method: 'POST', path, headers, agent: false });
  const responded = once(outgoing, 'response');
  outgoing.end(BODY);
  const [incoming] = await responded;
  // Pending writes may fail when the test ends and closes its listeners.
  outgoing.on('error', () => undefined);
  return { status: Number(incoming.statusCode), body: await text(incoming) };
}
const overUnix = (options: RequestOptions) =>
  httpRequest({ ...options, socketPath: daemon.socketPath });
const overTls = (options: RequestOptions) =>
  httpsRequest({ ...options, host: '127.0.0.1', port, rejectUnauthorized: false });

describe('a body that the server does not read completely', () => {
  it.each([
    ['too large for the Core API, over the socket', overUnix, '/core/1.0/sink', 413],
    ['from an untrusted client, over TLS', overTls, '/core/1.0/sink', 403],
    ['too large for an application route, over the socket', overUnix, '/sink', 413],
    ['from an untrusted client for an application route, over TLS', overTls, '/sink', 403],
    ['for no route, over TLS', overTls, '/core/nothing', 404],
  ])('%s', async (_, open, path, status) => {
    // Losing the response is a race, so try several times.
    for (let attempt = 0; attempt < 5; attempt += 1) {
      const response = await send(open, path);
      expect(response.status).toBe(status);
      expect(JSON.parse(response.body)).toMatchObject({ type: 'error', error_code: status });
    }
  });

  it('is cut off if it never ends', async () => {
    const socket = await dialPlain({ path: daemon.socketPath });
    const head =
      'POST /core/1.0/sink HTTP/1.1\r\nHost: x\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n';
    const chunk = `100000\r\n${' '.repeat(0x10_0000)}\r\n`;
    let sent = 0;
    const feed = () => {
      while (!socket.destroyed && socket.write(chunk)) sent += chunk.length;
    };
    socket.on('drain', feed);
    socket.write(head);
    feed();
    const responded = parseResponse(await readUntil(socket, /"error_code":413/));
    expect(responded.status).toBe(413);
    if (!socket.destroyed) await once(socket, 'close');
    expect(sent).toBeLessThan(64 * 1024 * 1024);
  });
});
