/** No application-wide setting changes a response under /core. */
import { Controller, Get } from '@nestjs/common';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CoreApi, ServeUnix } from '../access/decorators.js';
import { CoreRoute, type CoreRequest } from '../core-router/core-route.js';
import {
  dialPlain,
  exchange,
  parseResponse,
  requestText,
} from '../listeners/raw-client.fixture.js';
import { TestDaemon } from './daemon.fixture.js';
import { HostileModule, makeHostile } from './hostile-application.fixture.js';

class Endpoints {
  @CoreRoute('GET', '/core/1.0', { allowUntrusted: true })
  server() {
    return { name: 'c1' };
  }

  @CoreRoute('POST', '/core/internal/sql')
  sql(request: CoreRequest) {
    return request.body;
  }

  @CoreRoute('DELETE', '/core/1.0/tokens/{name}')
  revoke() {
    throw new Error('broken');
  }
}

@CoreApi()
@ServeUnix()
@Controller('1.0/items')
class Items {
  @Get()
  list() {
    return 'items';
  }
}

let baseline: TestDaemon;
let hostile: TestDaemon;

beforeAll(async () => {
  const prepare = {
    prepare: (adapter: { serveCore(provider: object): void }) => adapter.serveCore(new Endpoints()),
  };
  baseline = await TestDaemon.create({ controllers: [Items] }, prepare);
  hostile = await TestDaemon.create(
    { imports: [HostileModule], controllers: [Items] },
    { ...prepare, adapter: { bodyLimit: 1 }, configure: makeHostile },
  );
  await Promise.all([baseline.openUnix(), hostile.openUnix()]);
});

afterAll(async () => {
  await Promise.all([baseline.close(), hostile.close()]);
});

const requests: readonly [string, string, Record<string, string>, string][] = [
  ['GET', '/core/1.0', {}, ''],
  ['HEAD', '/core/1.0', {}, ''],
  [
    'OPTIONS',
    '/core/1.0',
    { Origin: 'https://example.com', 'Access-Control-Request-Method': 'GET' },
    '',
  ],
  ['PUT', '/core/1.0', {}, ''],
  ['GET', '/core/unknown', {}, ''],
  ['GET', '/core/%zz', {}, ''],
  ['POST', '/core/internal/sql', { 'Content-Type': 'text/plain' }, '{"query":"select 1"}'],
  ['POST', '/core/internal/sql', {}, '{'],
  ['DELETE', '/core/1.0/tokens/x', {}, ''],
  ['GET', '/', {}, ''],
];

describe('hostile application settings', () => {
  it.each(requests)('do not change the response to %s %s', async (method, path, headers, body) => {
    const [expected = '', actual] = await Promise.all(
      [baseline, hostile].map(async (daemon) =>
        withoutDate(
          await exchange(
            await dialPlain({ path: daemon.socketPath }),
            requestText(method, path, headers, body),
          ),
        ),
      ),
    );
    expect(expected).toMatch(/^HTTP\/1\.1 \d{3} /);
    expect(actual).toBe(expected);
  });

  it('do not change injected requests either', async () => {
    const response = await hostile.adapter.inject('/core/1.0');
    expect([response.statusCode, response.headers['x-hook']]).toEqual([200, undefined]);
  });

  it("do affect the application's routes", async () => {
    const response = parseResponse(
      await exchange(
        await dialPlain({ path: hostile.socketPath }),
        requestText('GET', '/api/v1/1.0/items'),
      ),
    );
    expect(response.status).toBe(418);
  });
});

function withoutDate(response: string): string {
  return response.replace(/\r\nDate: [^\r]+/, '');
}
