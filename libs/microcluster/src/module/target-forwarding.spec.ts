/** `?target=` on the application's routes: when a request is forwarded, and what is sent. */
import {
  Body,
  Controller,
  ForbiddenException,
  Post,
  UseGuards,
  type CanActivate,
} from '@nestjs/common';
import { afterEach, expect, it } from 'vitest';
import { TargetProxy } from '../core-api/target-proxy.js';
import { CoreApi, ProxyTarget, ServeUnix } from '../http/access/decorators.js';
import { FORWARD_TO_TARGET } from '../http/access/proxy-target.interceptor.js';
import { TestDaemon } from '../http/routing/daemon.fixture.js';
import { forwardTargets } from './target-forwarding.js';

let daemon: TestDaemon | undefined;

afterEach(async () => {
  await daemon?.close();
  daemon = undefined;
});

class Rejecting implements CanActivate {
  canActivate(): boolean {
    throw new ForbiddenException('not you');
  }
}

@CoreApi()
@ServeUnix()
@Controller('items')
class Items {
  @Post() @ProxyTarget() create(@Body() body: unknown) {
    return { here: body };
  }
  @Post('guarded') @ProxyTarget() @UseGuards(Rejecting) guarded() {
    return 'here';
  }
  @Post('local') local() {
    return 'here';
  }
}

/** Starts a daemon named `c1` whose proxy records the requests that it would forward. */
async function start() {
  const sent: { target: string; body: string }[] = [];
  const forward = (target: string, _request: unknown, _reply: unknown, body: Buffer) => {
    if (target === 'c1') return Promise.resolve(undefined);
    sent.push({ target, body: body.toString('utf8') });
    return Promise.resolve({ metadata: 'there' });
  };
  const unused = () => Promise.reject(new Error('the Core API is not used in this test'));
  const proxy = new TargetProxy({
    identity: { name: 'c1' },
    records: { read: unused },
    peers: { with: unused, connect: unused },
  });
  daemon = await TestDaemon.create(
    { controllers: [Items], providers: [{ provide: FORWARD_TO_TARGET, useValue: forward }] },
    { prepare: (adapter) => forwardTargets(adapter, proxy) },
  );
  const { adapter } = daemon;
  const post = async (url: string) => {
    const headers = { 'content-type': 'application/json' };
    const payload = '{ "id": 18446744073709551615 }';
    const { body } = await adapter.inject({ method: 'POST', url, headers, payload });
    return body;
  };
  return { post, sent };
}

it("forwards the body unchanged, and returns the target's response", async () => {
  const { post, sent } = await start();
  expect(await post('/items?target=c2')).toContain('"metadata":"there"');
  expect(sent).toEqual([{ target: 'c2', body: '{ "id": 18446744073709551615 }' }]);
});

it.each(['/items', '/items?target=', '/items?target=c1'])('handles %s locally', async (url) => {
  const { post, sent } = await start();
  expect(await post(url)).toContain('"here":{"id":');
  expect(sent).toEqual([]);
});

it('does not forward on a route without @ProxyTarget()', async () => {
  const { post, sent } = await start();
  expect(await post('/items/local?target=c2')).toContain('"metadata":"here"');
  expect(sent).toEqual([]);
});

it('does not forward if a guard rejects the request', async () => {
  const { post, sent } = await start();
  expect(await post('/items/guarded?target=c2')).toContain('not you');
  expect(sent).toEqual([]);
});
