/** `?target=` on the application's routes: when a request is forwarded, and what is sent. */
import { once } from 'node:events';
import { connect } from 'node:net';
import {
  Body,
  Controller,
  ForbiddenException,
  Post,
  UseGuards,
  type CanActivate,
  type ExecutionContext,
} from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import { afterEach, expect, it, vi } from 'vitest';
import { TargetProxy } from '../core-api/target-proxy.js';
import { CoreApi, ProxyTarget, ServeUnix } from '../http/access/decorators.js';
import { FORWARD_TO_TARGET } from '../http/access/proxy-target.interceptor.js';
import { RawReply } from '../http/core-router/core-route.js';
import { TestDaemon } from '../http/routing/daemon.fixture.js';
import { successEnvelope } from '../protocol/envelope.js';
import { forwarderOf, forwardTargets } from './target-forwarding.js';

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

/** Outlasts the client's connection. */
class Slow implements CanActivate {
  async canActivate(context: ExecutionContext): Promise<boolean> {
    const { raw } = context.switchToHttp().getResponse<FastifyReply>();
    await once(raw.destroy(), 'close');
    return true;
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
  @Post('slow') @ProxyTarget() @UseGuards(Slow) slow() {
    return 'here';
  }
  @Post('local') local() {
    return 'here';
  }
}

const unused = () => Promise.reject(new Error('the cluster is not used in this test'));
const proxy = new TargetProxy({
  identity: { name: 'c1' },
  coreTables: { read: unused },
  peers: { client: unused, connect: unused },
});

/** Starts a daemon named `c1` whose proxy records the requests that it would forward. */
async function start() {
  const sent: { target: string; body: string }[] = [];
  const forward = forwarderOf({
    forward: async (target: string, { body }: { body: Buffer }) => {
      if (target === 'c1') return undefined;
      sent.push({ target, body: body.toString('utf8') });
      return new RawReply(200, successEnvelope('there'));
    },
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

it('rejects a target on a route without @ProxyTarget()', async () => {
  const { post, sent } = await start();
  expect(await post('/items/local?target=c2')).toContain('"error_code":400');
  expect(sent).toEqual([]);
});

it('does not forward if a guard rejects the request', async () => {
  const { post, sent } = await start();
  expect(await post('/items/guarded?target=c2')).toContain('not you');
  expect(sent).toEqual([]);
});

it('aborts the forwarded request if the connection has closed while a guard ran', async () => {
  // The target never responds.
  const forward = vi.spyOn(proxy, 'forward').mockReturnValueOnce(new Promise(() => undefined));
  daemon = await TestDaemon.create({
    controllers: [Items],
    providers: [{ provide: FORWARD_TO_TARGET, useValue: forwarderOf(proxy) }],
  });

  const client = connect(await daemon.openUnix()).resume();
  client.write('POST /items/slow?target=c2 HTTP/1.1\r\nHost: c1\r\n\r\n');

  await expect.poll(() => forward.mock.lastCall?.[1].signal.aborted).toBe(true);
});
