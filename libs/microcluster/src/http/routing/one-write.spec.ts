/** A response is sent in one write. Separate writes for the headers and the body cost 20% more. */
import { Socket } from 'node:net';
import { Controller, Get } from '@nestjs/common';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { AllowUntrusted, CoreApi, RawResponse, ServeUnix } from '../access/decorators.js';
import { CoreRoute } from '../core-router/core-route.js';
import { dialPlain, dialSecure, exchange, requestText } from '../listeners/raw-client.fixture.js';
import { TestDaemon } from './daemon.fixture.js';

@CoreApi()
@ServeUnix()
@Controller('1.0/cats')
class CatsController {
  @Get() @AllowUntrusted() list() {
    return ['Tömcat'];
  }
  @Get('raw') @AllowUntrusted() @RawResponse() raw() {
    return ['Tömcat'];
  }
  @Get('members') members() {
    return ['Tömcat'];
  }
}

class Endpoints {
  @CoreRoute('GET', '/core/1.0', { allowUntrusted: true })
  server() {
    return ['Tömcat'];
  }
}

let daemon: TestDaemon;
let port: number;

beforeAll(async () => {
  const prepare = (adapter: TestDaemon['adapter']) => adapter.serveCore(new Endpoints());
  daemon = await TestDaemon.create({ controllers: [CatsController] }, { prepare });
  await daemon.openUnix();
  port = await daemon.openTls('core');
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => daemon.close());

it.each([
  ['/core/1.0', 'Tömcat'],
  ['/core/1.0/nowhere', 'not found'],
  ['/1.0/cats', 'Tömcat'],
  ['/1.0/cats/raw', 'Tömcat'],
  ['/1.0/cats/members', 'not authorized'],
])('responds to GET %s in one write', async (path, content) => {
  const write = vi.spyOn(Socket.prototype, 'write');

  const request = requestText('GET', path, { host: 'localhost' });
  const secure = await dialSecure({ host: '127.0.0.1', port });
  const plain = await dialPlain({ path: daemon.socketPath });
  try {
    const response = await exchange(secure, request);
    expect(response).toContain(content);
    await exchange(plain, request);
    const written = write.mock.calls.map(([chunk]) => String(chunk)).filter((text) => text !== '');
    const ofServer = written.filter((text) => text !== request);
    expect(ofServer).toHaveLength(2);
    expect(ofServer[0]).toBe(response);
  } finally {
    secure.destroy();
    plain.destroy();
  }
});
