/** How the guards combine with exemptions, and errors that occur outside handlers. See also `guard-table.spec.ts`. */
import {
  Controller,
  ForbiddenException,
  Get,
  UseGuards,
  applyDecorators,
  type MiddlewareConsumer,
  type NestModule,
  Module,
} from '@nestjs/common';
import { APP_FILTER, APP_GUARD, HttpAdapterHost } from '@nestjs/core';
import { ExecutionContextHost } from '@nestjs/core/internal';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { AccessHandler } from '../access/access-handler.js';
import {
  AllowUntrusted,
  AllowedBeforeInit,
  AllowedDuringShutdown,
  CoreApi,
  PreInit,
  Server,
  ServeUnix,
} from '../access/decorators.js';
import { InitializedGuard, ListenerGuard, TrustGuard } from '../access/guards.js';
import { callerOf } from '../access/parameter-decorators.js';
import { TestDaemon } from './daemon.fixture.js';
import { EnvelopeExceptionFilter } from './envelope-exception-filter.js';
import { MicroclusterAdapter } from './microcluster-adapter.js';

let daemon: TestDaemon | undefined;

afterEach(async () => {
  await daemon?.close();
  daemon = undefined;
});

@CoreApi()
@PreInit()
@ServeUnix()
@UseGuards(ListenerGuard, InitializedGuard, TrustGuard)
@Controller('guarded')
class Guarded {
  @Get() get() {
    return 'in';
  }
  @Get('open') @AllowUntrusted() open() {
    return 'open';
  }
}

const CLOSED = { database: { open: false, text: 'Database is not yet initialized' } };

/** The status for an anonymous client of a public server that has `preInit`, unless the control socket has the route. */
async function statusOf({ global = [], class: onClass = [], method = [] }, state = {}) {
  @Controller('route')
  @applyDecorators(...onClass)
  class Routes {
    @Get() @applyDecorators(...method) get() {}
  }
  const guards = global.map((useClass) => ({ provide: APP_GUARD, useClass }));
  const filter = { provide: APP_FILTER, useClass: EnvelopeExceptionFilter };
  await daemon?.close();
  daemon = await TestDaemon.create(
    { controllers: [Routes], providers: [...guards, filter] },
    {
      prepare(adapter) {
        adapter.defineServer('web', {
          coreApi: false,
          preInit: true,
          serveUnix: false,
          isPublic: true,
        });
        adapter.defineServer('extension', { coreApi: true, preInit: true, serveUnix: true });
      },
    },
  );
  return (await Object.assign(daemon, state).adapter.inject('/route')).statusCode;
}

describe.each([
  ['AllowUntrusted', AllowUntrusted(), TrustGuard, {}, 403],
  ['AllowedBeforeInit', AllowedBeforeInit(), InitializedGuard, CLOSED, 503],
  ['AllowedDuringShutdown', AllowedDuringShutdown(), InitializedGuard, { shuttingDown: true }, 503],
])('@%s()', (_name, exemption, guard, state, rejected) => {
  it.each([
    ['class', 'global', 200],
    ['class', 'class', 200],
    ['class', 'method', rejected],
    ['method', 'global', 200],
    ['method', 'class', 200],
    ['method', 'method', 200],
  ])('on the %s, with a %s guard, gives %i', async (exempt, guarded, status) => {
    const levels = { global: [], class: [Server('web')], method: [] };
    levels[exempt].push(exemption);
    levels[guarded].push(guarded === 'global' ? guard : UseGuards(guard));
    expect(await statusOf(levels, state)).toBe(status);
  });
});

describe('InitializedGuard before initialization', () => {
  const guard = UseGuards(InitializedGuard);

  it.each([
    ['@PreInit()', [Server('web'), PreInit()], [200, 200, 503]],
    ['a Core API server with preInit', [Server('extension')], [200, 200, 503]],
    ['an additional server with preInit', [Server('web')], [200, 503, 503]],
    ['no placement', [], [503, 503, 503]],
  ])('as a global, class and method guard, with %s', async (_name, placement, statuses) => {
    expect([
      await statusOf({ class: placement, global: [InitializedGuard] }, CLOSED),
      await statusOf({ class: [...placement, guard] }, CLOSED),
      await statusOf({ class: placement, method: [guard] }, CLOSED),
    ]).toEqual(statuses);
  });
});

describe('a controller without a placement', () => {
  class Subclass extends TrustGuard {}
  const guard = UseGuards(TrustGuard);
  const instance = new TrustGuard(new HttpAdapterHost());
  const exempt = [AllowUntrusted()];

  it.each([
    ['no guard', 200, {}],
    ['ListenerGuard', 200, { method: [UseGuards(ListenerGuard)] }],
    ['a global TrustGuard', 403, { global: [TrustGuard] }],
    ['TrustGuard on the class', 403, { class: [guard] }],
    ['TrustGuard on the method', 403, { method: [guard] }],
    ['TrustGuard on both', 403, { class: [guard, ...exempt], method: [guard] }],
    ['an exempt method', 200, { class: [guard], method: exempt }],
    ['a subclass of the guard', 403, { class: exempt, method: [UseGuards(Subclass)] }],
    ['an instance of the guard', 403, { class: exempt, method: [UseGuards(instance)] }],
    [
      'the guard as an access handler',
      403,
      { class: exempt, method: [AccessHandler(ListenerGuard, TrustGuard)] },
    ],
  ])('with %s gives %i', async (_name, status, levels) => {
    expect(await statusOf(levels)).toBe(status);
  });
});

describe('the guards', () => {
  it.each([
    [404, ListenerGuard],
    [403, TrustGuard],
    [503, InitializedGuard],
  ])('reject with %i if another adapter serves the controller', async (status, guard) => {
    @Controller()
    class Routes {
      @Get() @UseGuards(guard) get() {}
    }
    const module = await Test.createTestingModule({ controllers: [Routes] }).compile();
    const adapter = new FastifyAdapter();
    const app = module.createNestApplication(adapter, { logger: false });
    onTestFinished(() => app.close());
    app.useGlobalFilters({
      catch: (error, host) => host.getArgByIndex(1).code(error.status).send(),
    });
    await app.init();
    expect((await adapter.inject('/')).statusCode).toBe(status);
  });

  it('reject a client of a public gateway that no public server has accepted', async () => {
    await statusOf({});
    class Gateway {}
    daemon.adapter.assignGateway(Gateway, '/');
    const context = new ExecutionContextHost([{}], Gateway, () => undefined);
    context.setType('ws');
    expect(new ListenerGuard(daemon.app.get(HttpAdapterHost)).canActivate(context)).toBe(false);
  });

  it('check the state, and trust no caller, in other kinds of handler', async () => {
    await statusOf({});
    const host = daemon.app.get(HttpAdapterHost);
    const context = new ExecutionContextHost([undefined], class Resolver {}, () => undefined);
    context.setType('graphql');
    expect(new InitializedGuard(host).canActivate(context)).toBe(true);
    expect(() => new TrustGuard(host).canActivate(context)).toThrow('not authorized');
  });

  it('allow the requests that the access check allows', async () => {
    daemon = await TestDaemon.create({ controllers: [Guarded] });
    daemon.database = { open: false, text: 'Database is not yet initialized' };
    expect((await daemon.adapter.inject('/guarded')).statusCode).toBe(200);
    expect((await daemon.adapter.inject('/guarded/open')).statusCode).toBe(200);
  });

  it('can be replaced in a testing module', async () => {
    const module = await Test.createTestingModule({ controllers: [Guarded] })
      .overrideGuard(TrustGuard)
      .useValue({
        canActivate: () => {
          throw new ForbiddenException('replaced');
        },
      })
      .compile();
    const app = module.createNestApplication(new MicroclusterAdapter(), { logger: false });
    const adapter = app.get(HttpAdapterHost).httpAdapter;
    if (!(adapter instanceof MicroclusterAdapter)) throw new TypeError('another adapter');
    adapter.attach({
      isShuttingDown: () => false,
      databaseStatus: () => ({ open: true, text: '' }),
      address: () => '',
      trustedMember: () => undefined,
      preInitTrustsEverybody: () => false,
    });
    await app.init();
    const response = await adapter.inject('/guarded');
    expect([response.statusCode, response.json<{ error: string }>().error]).toEqual([
      403,
      'replaced',
    ]);
    await app.close();
  });
});

it("callerOf() accepts the partial context of an application's unit test", () => {
  expect(callerOf({ switchToHttp: () => ({ getRequest: () => ({}) }) }).trusted).toBe(false);
});

describe('errors outside handlers', () => {
  it('have the envelope when middleware throws', async () => {
    @Module({ controllers: [Guarded] })
    class Guarding implements NestModule {
      configure(consumer: MiddlewareConsumer) {
        consumer
          .apply(() => {
            throw new ForbiddenException('by middleware');
          })
          .forRoutes('guarded');
      }
    }
    daemon = await TestDaemon.create({ imports: [Guarding] });
    const response = await daemon.adapter.inject('/guarded');
    expect(response.statusCode).toBe(403);
    expect(response.headers['content-type']).toBe('application/json');
    expect(response.body).toContain('"error_code":403,"error":"by middleware"');
  });
});
