/** A request for another member never runs on the member that receives it. */
import { freeAddress } from '@microcluster/dqlite/free-address';
import { Controller, Get, Query } from '@nestjs/common';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  AllowUntrusted,
  CoreApi,
  PreInit,
  ProxyTarget,
  Server,
  ServeUnix,
} from '../http/access/decorators.js';
import { dialPlain, exchange, requestText } from '../http/listeners/raw-client.fixture.js';
import { RequireScope } from '../http/routing/require-scope.js';
import { injectAs } from '../test-support/inject-as.js';
import { TestApplication } from './application.fixture.js';

@AllowUntrusted()
class Routes {
  @Get('plain') plain(@Query('target') target: string) {
    return { target };
  }
  @Get('proxied') @ProxyTarget() proxied() {}
  @Get('scoped') @ProxyTarget() @RequireScope('status') scoped() {}
}
@CoreApi()
@PreInit()
@ServeUnix()
@Controller()
class OnCore extends Routes {}
@Server('side')
@Controller()
class OnSide extends Routes {}
@Controller()
class OnWeb extends Routes {}

const peer = { name: 'c3', address: '', fingerprint: '' };
const actor = { name: 'script', kind: 'api-token', scopes: ['admin'] };
const ORIGINS = {
  local: { listener: 'unix' },
  member: { listener: 'core', caller: { trusted: true, peer } },
  side: { listener: 'side', caller: { trusted: true, peer } },
  untrusted: { listener: 'core' },
  token: { listener: 'core', actor },
  setup: { listener: 'pre-init', caller: { trusted: true } },
  session: { listener: 'core:management', actor },
  web: { listener: 'web', actor },
};
const REJECTED = [400, expect.stringContaining('cannot be forwarded to')];
/** The cluster has only the member `c1`, so a request that is forwarded fails in the lookup. */
const LOOKED_UP = [400, expect.stringContaining('CoreClusterMember not found')];

const metrics = await freeAddress();
let started: TestApplication;

async function send(origin, url) {
  const response = await injectAs(started.app.getHttpAdapter(), ORIGINS[origin], { url });
  return [response.statusCode, response.body];
}

beforeAll(async () => {
  started = await TestApplication.start(
    {
      servers: { web: { public: true }, side: {} },
      metrics: { address: metrics },
      management: { address: `http://${await freeAddress()}` },
    },
    { controllers: [OnCore, OnSide, OnWeb] },
  );
});
afterAll(() => started[Symbol.asyncDispose]());

it.each(['/plain', '/proxied', '/core/1.0'])('%s gets 400 before initialization', async (path) => {
  for (const origin of ['local', 'setup'])
    expect((await send(origin, `${path}?target=c2`))[0]).toBe(400);
});

describe('on a member', () => {
  beforeAll(() => started.bootstrap());

  it.each([
    ['local', '/proxied', LOOKED_UP],
    ['member', '/scoped', LOOKED_UP],
    ['local', '/plain', REJECTED],
    ['member', '/plain', REJECTED],
    ['side', '/plain', REJECTED],
    ['untrusted', '/proxied', REJECTED],
    ['token', '/scoped', REJECTED],
    ['setup', '/proxied', REJECTED],
    ['web', '/proxied', REJECTED],
    ['web', '/scoped', REJECTED],
    ['local', '/core/1.0/daemon/config', REJECTED],
    ['untrusted', '/core/1.0', REJECTED],
    ['session', '/core/1.0/daemon/config', REJECTED],
  ])('the %s caller runs %s only for this member', async (origin, path, expected) => {
    for (const query of ['target=c2', 'target=c1&target=c2', 'target=&target=c2', 'a=?&target=c2'])
      expect(await send(origin, `${path}?${query}`)).toEqual(expected);
    for (const query of ['', 'target=', 'target=c1', 'target=c1&target=c1'])
      expect((await send(origin, `${path}?${query}`))[0]).toBe(200);
  });

  it('a public route keeps its own parameter', async () => {
    expect(await send('web', '/plain?target=c2')).toEqual([200, '{"target":"c2"}']);
  });

  it('the metrics listener responds only for this member', async () => {
    const statusOf = async (target) =>
      (await fetch(`http://${metrics}/livez?target=${target}`)).status;

    expect([await statusOf('c1'), await statusOf('c2')]).toEqual([200, 400]);
  });

  it('a WebSocket of the Core API is rejected', async () => {
    const socket = await dialPlain({ path: started.socketPath });
    const request = requestText('GET', '/core/1.0/events?target=c2', {
      Connection: 'Upgrade',
      Upgrade: 'websocket',
      'Sec-WebSocket-Version': '13',
      'Sec-WebSocket-Key': 'AAAAAAAAAAAAAAAAAAAAAA==',
    });
    const response = await exchange(socket, request, /\r\n/).finally(() => socket.destroy());

    expect(response).toMatch(/^HTTP\/1.1 400 /);
  });
});
