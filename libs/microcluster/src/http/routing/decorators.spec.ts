/** The effect of every decorator on requests: on classes and on methods, alone and in combination. */
import {
  Controller,
  Get,
  HttpException,
  Injectable,
  Post,
  applyDecorators,
  type CanActivate,
  type ExecutionContext,
} from '@nestjs/common';
import type { InjectOptions } from 'fastify';
import { afterEach, describe, expect, it } from 'vitest';
import { APP_FILTER } from '@nestjs/core';
import { injectAs, type AssumedOrigin } from '../../test-support/inject-as.js';
import { AccessHandler } from '../access/access-handler.js';
import {
  AllowUntrusted,
  AllowedBeforeInit,
  AllowedDuringShutdown,
  CoreApi,
  PreInit,
  ProxyTarget,
  RawResponse,
  ServeUnix,
  Server,
} from '../access/decorators.js';
import { IsNotification, Listener, Peer, callerOf } from '../access/parameter-decorators.js';
import { FORWARD_TO_TARGET } from '../access/proxy-target.interceptor.js';
import type { RequestPeer } from '../access/request-context.js';
import { TestDaemon } from './daemon.fixture.js';
import { EnvelopeExceptionFilter } from './envelope-exception-filter.js';

let daemon: TestDaemon;

afterEach(() => daemon.close());

const filter = { provide: APP_FILTER, useClass: EnvelopeExceptionFilter };
const c2: RequestPeer = { name: 'c2', address: '10.0.0.2:1', fingerprint: 'f2' };

/** Sends a request and returns its status with the metadata or the error. */
async function send(origin: AssumedOrigin, request: InjectOptions | string) {
  const options = typeof request === 'string' ? { url: request } : request;
  const response = await injectAs(daemon.adapter, origin, options);
  const body: { metadata?: unknown; error?: string } = response.json();
  return [response.statusCode, body.error === '' ? body.metadata : (body.error ?? body)];
}

const unix: AssumedOrigin = { listener: 'unix' };
const member: AssumedOrigin = { listener: 'core', caller: { trusted: true, peer: c2 } };
const untrusted: AssumedOrigin = { listener: 'core', caller: { trusted: false } };
const on = (listener: string, trusted = true): AssumedOrigin => ({ listener, caller: { trusted } });

describe('placement decorators', () => {
  it('combine in any order', async () => {
    @CoreApi()
    @ServeUnix()
    @PreInit()
    @Controller('all')
    class All {
      @Get() get() {
        return 'all';
      }
    }
    @Controller('core-only')
    @CoreApi()
    class CoreOnly {
      @Get() get() {
        return 'core';
      }
    }
    @Server('one')
    @Server('two')
    @Controller('servers')
    class Servers {
      @Get() get() {
        return 'servers';
      }
    }
    daemon = await TestDaemon.create({
      controllers: [All, CoreOnly, Servers],
      providers: [filter],
    });
    const served = async (path: string) => {
      const listeners = ['unix', 'core', 'pre-init', 'one', 'two', 'three'];
      const responses = await Promise.all(listeners.map((name) => send(on(name), path)));
      return listeners.filter((_, at) => responses[at]?.[0] === 200);
    };
    expect(await served('/all')).toEqual(['unix', 'core', 'pre-init']);
    expect(await served('/core-only')).toEqual(['core']);
    expect(await served('/servers')).toEqual(['one', 'two']);
  });
});

describe('access decorators', () => {
  const together = () => applyDecorators(CoreApi(), ServeUnix());

  it('apply to all methods of a class or to a single method', async () => {
    @together()
    @AllowUntrusted()
    @AllowedBeforeInit()
    @AllowedDuringShutdown()
    @RawResponse()
    @Controller('class')
    class OnClass {
      @Get() get() {
        return { raw: true };
      }
    }
    @together()
    @Controller('method')
    class OnMethod {
      @Get('untrusted') @AllowUntrusted() untrusted() {
        return 1;
      }
      @AllowedBeforeInit() @Get('before') before() {
        return 2;
      }
      @Get('during') @AllowedDuringShutdown() @AllowedBeforeInit() during() {
        return 3;
      }
      @Get('raw') @RawResponse() raw() {
        return { raw: true };
      }
      @Get('none') none() {
        return 4;
      }
    }
    daemon = await TestDaemon.create({ controllers: [OnClass, OnMethod], providers: [filter] });
    const paths = ['class', 'method/untrusted', 'method/before', 'method/during', 'method/none'];
    const allowed = async (origin: AssumedOrigin) => {
      const responses = await Promise.all(paths.map((path) => send(origin, `/${path}`)));
      return paths.filter((_, at) => responses[at]?.[0] === 200);
    };
    expect(await send(unix, '/class')).toEqual([200, { raw: true }]);
    expect(await send(unix, '/method/raw')).toEqual([200, { raw: true }]);
    expect(await allowed(unix)).toEqual(paths);
    expect(await allowed(untrusted)).toEqual(['class', 'method/untrusted']);
    daemon.database = { open: false, text: 'closed' };
    expect(await allowed(unix)).toEqual(['class', 'method/before', 'method/during']);
    daemon.shuttingDown = true;
    expect(await allowed(unix)).toEqual(['class', 'method/during']);
  });

  it('forward a request to another member only after the access handlers have passed', async () => {
    const forwarded: string[] = [];
    const forward = {
      provide: FORWARD_TO_TARGET,
      useValue: async (target: string, _request, reply) => {
        forwarded.push(target);
        reply.hijack().raw.end(JSON.stringify(`from ${target}`));
        return true;
      },
    };
    @together()
    @ProxyTarget()
    @Controller('class')
    class OnClass {
      @Get() get() {
        return 'here';
      }
      @Get('rejected') @AccessHandler(() => false) rejected() {
        return 'here';
      }
    }
    @together()
    @Controller('method')
    class OnMethod {
      @Get('to') @ProxyTarget() @AllowUntrusted() to() {
        return 'here';
      }
      @Get('not') not() {
        return 'here';
      }
    }
    daemon = await TestDaemon.create({
      controllers: [OnClass, OnMethod],
      providers: [filter, forward],
    });
    expect(await send(unix, '/class?target=c3')).toEqual([200, 'from c3']);
    expect(await send(member, '/method/to?target=c4')).toEqual([200, 'from c4']);
    expect(await send(untrusted, '/method/to?target=c4')).toEqual([400, expect.any(String)]);
    expect(await send(unix, '/method/not?target=c4')).toEqual([400, expect.any(String)]);
    expect(await send(unix, '/class/rejected?target=c4')).toEqual([403, 'not authorized']);
    expect(forwarded).toEqual(['c3', 'c4']);
  });
});

describe('@AccessHandler()', () => {
  @Injectable()
  class Names {
    readonly allowed = new Set(['c2']);
  }
  @Injectable()
  class NamedGuard implements CanActivate {
    constructor(private readonly names: Names) {}
    canActivate(context: ExecutionContext) {
      return this.names.allowed.has(callerOf(context).peer?.name ?? '');
    }
  }
  const calls: string[] = [];

  @CoreApi()
  @ServeUnix()
  @AccessHandler(async ({ listener }) => {
    calls.push('class');
    return listener !== 'unix';
  })
  @Controller('guarded')
  class Guarded {
    @Get() get() {
      return 'open';
    }
    @Get('named') @AccessHandler(NamedGuard) named() {
      return 'named';
    }
    @Get('both')
    @AccessHandler(
      () => {
        calls.push('method');
        return true;
      },
      (_caller, request) => request.headers['x-key'] === '1',
    )
    both() {
      return 'both';
    }
    @Get('untrusted')
    @AllowUntrusted()
    @AccessHandler(({ peer }) => peer === undefined)
    untrusted() {
      return 'untrusted only';
    }
    @Post('own')
    @AccessHandler(() => {
      throw new HttpException('not today', 418);
    })
    own() {
      return 'never';
    }
  }

  const start = async () => {
    calls.length = 0;
    daemon = await TestDaemon.create({
      controllers: [Guarded],
      providers: [filter, Names],
    });
  };

  it('rejects with 403, and runs only after the trust check has passed', async () => {
    await start();
    expect(await send(member, '/guarded')).toEqual([200, 'open']);
    expect(await send(unix, '/guarded')).toEqual([403, 'not authorized']);
    const before = calls.length;
    expect(await send(untrusted, '/guarded')).toEqual([403, 'not authorized']);
    expect(calls.length).toBe(before);
  });

  it('accepts functions and guards with dependencies, and runs those on the class first', async () => {
    await start();
    expect(await send(member, '/guarded/named')).toEqual([200, 'named']);
    expect((await send(on('core'), '/guarded/named'))[0]).toBe(403);
    calls.length = 0;
    expect(await send(member, { url: '/guarded/both', headers: { 'x-key': '1' } })).toEqual([
      200,
      'both',
    ]);
    expect(calls).toEqual(['class', 'method']);
    expect(await send(member, '/guarded/both')).toEqual([403, 'not authorized']);
  });

  it('runs for untrusted callers on a route that allows them', async () => {
    await start();
    expect(await send(untrusted, '/guarded/untrusted')).toEqual([200, 'untrusted only']);
    expect((await send(member, '/guarded/untrusted'))[0]).toBe(403);
  });

  it('can throw a custom error', async () => {
    await start();
    const own = { method: 'POST', url: '/guarded/own' } as const;
    expect(await send(member, own)).toEqual([418, 'not today']);
  });
});

describe('parameter decorators', () => {
  @CoreApi()
  @ServeUnix()
  @Server('side')
  @Controller('who')
  class Contradictory {
    @Get() get() {
      return 1;
    }
  }

  @CoreApi()
  @ServeUnix()
  @AllowUntrusted()
  @Controller('who')
  class Who {
    @Get() get(
      @Peer() peer: RequestPeer | undefined,
      @Listener() listener: string,
      @IsNotification() isNotification: boolean,
    ) {
      return { peer: peer?.name ?? null, listener, isNotification };
    }
  }

  it('inject the caller, the listener and the notification flag', async () => {
    daemon = await TestDaemon.create({ controllers: [Who], providers: [filter] });
    const headers = { 'user-agent': 'lxd-cluster-notifier' };
    expect(await send(unix, '/who')).toEqual([
      200,
      { peer: null, listener: 'unix', isNotification: false },
    ]);
    expect(await send(member, { url: '/who', headers })).toEqual([
      200,
      { peer: 'c2', listener: 'core', isNotification: true },
    ]);
    expect(await send(untrusted, { url: '/who', headers })).toEqual([
      200,
      { peer: null, listener: 'core', isNotification: false },
    ]);
  });

  it('reject a controller on both the Core API and an additional server', async () => {
    await expect(TestDaemon.create({ controllers: [Contradictory] })).rejects.toThrow(
      /Contradictory .*@CoreApi\(\).*additional server "side"/,
    );
  });
});
