/** Guards, pipes, interceptors, filters, middleware and other Nest features work as usual on a daemon's routes. */
import {
  Body,
  Catch,
  Controller,
  Get,
  HttpException,
  Inject,
  Injectable,
  Param,
  ParseIntPipe,
  Post,
  Req,
  Res,
  Scope,
  SetMetadata,
  UseFilters,
  UseGuards,
  UseInterceptors,
  UsePipes,
  type ArgumentsHost,
  type CallHandler,
  type CanActivate,
  type ExceptionFilter,
  type ExecutionContext,
  type MiddlewareConsumer,
  type INestApplication,
  type ModuleMetadata,
  type NestInterceptor,
  type NestMiddleware,
  type PipeTransform,
} from '@nestjs/common';
import { APP_FILTER, APP_GUARD, APP_INTERCEPTOR, APP_PIPE, REQUEST, Reflector } from '@nestjs/core';
import type { FastifyReply, FastifyRequest, InjectOptions } from 'fastify';
import { map } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import { injectAs, type AssumedOrigin } from '../../test-support/inject-as.js';
import { CoreApi, ServeUnix } from '../access/decorators.js';
import { callerOf } from '../access/parameter-decorators.js';
import { requestContext } from '../access/request-context.js';
import { TestDaemon } from './daemon.fixture.js';
import { EnvelopeExceptionFilter } from './envelope-exception-filter.js';

let daemon: TestDaemon;
let order: string[] = [];

afterEach(async () => {
  order = [];
  await daemon.close();
});

const envelopeFilter = { provide: APP_FILTER, useClass: EnvelopeExceptionFilter };

async function start(
  metadata: ModuleMetadata,
  options: Parameters<typeof TestDaemon.create>[1] = {},
): Promise<void> {
  const providers = [envelopeFilter, ...(metadata.providers ?? [])];
  daemon = await TestDaemon.create({ ...metadata, providers }, options);
}

async function send(request: InjectOptions | string, origin: AssumedOrigin = { listener: 'unix' }) {
  const options = typeof request === 'string' ? { url: request } : request;
  const response = await injectAs(daemon.adapter, origin, options);
  const { metadata, error }: { metadata?: unknown; error?: string } = response.json();
  return { status: response.statusCode, headers: response.headers, metadata, error };
}

const post = (url: string, payload: object): InjectOptions => ({ method: 'POST', url, payload });

describe('the request lifecycle', () => {
  const note = (text: string) => {
    order.push(text);
  };

  @Injectable()
  class GlobalGuard implements CanActivate {
    canActivate() {
      note('global guard');
      return true;
    }
  }
  class ClassGuard implements CanActivate {
    canActivate() {
      note('class guard');
      return true;
    }
  }
  class MethodGuard implements CanActivate {
    canActivate() {
      note('method guard');
      return true;
    }
  }
  class Around implements NestInterceptor {
    constructor(private readonly name: string) {}
    intercept(_context: ExecutionContext, next: CallHandler) {
      note(`${this.name} before`);
      return next.handle().pipe(
        map((value: unknown) => {
          note(`${this.name} after`);
          return value;
        }),
      );
    }
  }
  class Noting implements PipeTransform {
    constructor(private readonly name: string) {}
    transform(value: unknown) {
      note(this.name);
      return value;
    }
  }
  class Noticing implements NestMiddleware {
    use(request: FastifyRequest['raw'], _response: FastifyReply['raw'], next: () => void) {
      note(`middleware of ${requestContext(request).listener}`);
      next();
    }
  }

  @ServeUnix()
  @CoreApi()
  @UseGuards(ClassGuard)
  @Controller('order')
  class Ordered {
    @Post(':id')
    @UseGuards(MethodGuard)
    @UseInterceptors(new Around('method interceptor'))
    @UsePipes(new Noting('method pipe'))
    handle(@Param('id', new Noting('parameter pipe')) id: string) {
      note('handler');
      return id;
    }
  }
  class Root {
    configure(consumer: MiddlewareConsumer) {
      consumer.apply(Noticing).forRoutes(Ordered);
    }
  }
  const module = {
    module: Root,
    controllers: [Ordered],
    providers: [
      { provide: APP_GUARD, useClass: GlobalGuard },
      { provide: APP_INTERCEPTOR, useValue: new Around('global interceptor') },
      { provide: APP_PIPE, useValue: new Noting('global pipe') },
    ],
  };

  it("runs in Nest's order", async () => {
    await start({ imports: [module] });
    expect(await send(post('/order/7', {}))).toMatchObject({ status: 200, metadata: '7' });
    expect(order).toEqual([
      'middleware of unix',
      'global guard',
      'class guard',
      'method guard',
      'global interceptor before',
      'method interceptor before',
      'global pipe',
      'method pipe',
      'parameter pipe',
      'handler',
      'method interceptor after',
      'global interceptor after',
    ]);
  });

  it('does not start for a request that the access check rejects', async () => {
    await start({ imports: [module] });
    const untrusted = { listener: 'core', caller: { trusted: false } };
    expect((await send(post('/order/7', {}), untrusted)).status).toBe(403);
    daemon.database = { open: false, text: 'closed' };
    expect((await send(post('/order/7', {}))).status).toBe(503);
    expect(order).toEqual([]);
  });
});

describe('guards', () => {
  const Only = (name: string) => SetMetadata('only', name);

  @Injectable()
  class MemberGuard implements CanActivate {
    constructor(private readonly reflector: Reflector) {}
    canActivate(context: ExecutionContext) {
      const name = this.reflector.getAllAndOverride<string>('only', [
        context.getHandler(),
        context.getClass(),
      ]);
      return callerOf(context).peer?.name === name;
    }
  }

  @CoreApi()
  @ServeUnix()
  @UseGuards(MemberGuard)
  @Only('c1')
  @Controller('members')
  class Members {
    @Get() get() {
      return 'one';
    }
    @Get('two') @Only('c2') two() {
      return 'two';
    }
  }

  it('can read the calling member, and reject with 403 in the envelope', async () => {
    await start({ controllers: [Members] });
    const as = (name: string): AssumedOrigin => ({
      listener: 'core',
      caller: { trusted: true, peer: { name, address: '10.0.0.1:1', fingerprint: name } },
    });
    expect((await send('/members', as('c1'))).metadata).toBe('one');
    expect((await send('/members/two', as('c2'))).metadata).toBe('two');
    expect(await send('/members', as('c2'))).toMatchObject({
      status: 403,
      error: 'Forbidden resource',
    });
    expect((await send('/members')).status).toBe(403);
  });
});

describe('pipes', () => {
  class Item {
    name = '';
  }
  class RequireName implements PipeTransform {
    transform(value: unknown) {
      if (value instanceof Object && 'name' in value && value.name !== '') return value;
      throw new HttpException({ message: ['name must not be empty'], errorCode: 'NAMELESS' }, 422);
    }
  }

  @CoreApi()
  @ServeUnix()
  @Controller('items')
  class Items {
    @Get(':id') get(@Param('id', ParseIntPipe) id: number) {
      return { id: id + 1 };
    }
    @Post() create(@Body(RequireName) item: Item) {
      return item;
    }
  }

  it('transform handler arguments, and reject with their status and code', async () => {
    await start({ controllers: [Items] });
    expect((await send('/items/41')).metadata).toEqual({ id: 42 });
    expect(await send('/items/x')).toMatchObject({
      status: 400,
      error: 'Validation failed (numeric string is expected)',
    });
    expect((await send(post('/items', { name: 'a' }))).metadata).toEqual({ name: 'a' });
    const rejected = await send(post('/items', { name: '' }));
    expect(rejected).toMatchObject({ status: 422, error: 'name must not be empty' });
    expect(rejected.headers['x-microcluster-error']).toBe('NAMELESS');
  });
});

describe('exceptions and filters', () => {
  class Soft extends Error {}
  class Coded extends HttpException {
    override readonly errorCode = 'CODED';
  }

  @Catch(Soft)
  class AsObject implements ExceptionFilter {
    catch(error: Soft, host: ArgumentsHost) {
      const reply: FastifyReply = host.switchToHttp().getResponse();
      void reply.status(418).send({ message: `softly: ${error.message}`, hint: 'sit down' });
    }
  }
  @Catch(Soft)
  class AsText implements ExceptionFilter {
    catch(error: Soft, host: ArgumentsHost) {
      const reply: FastifyReply = host.switchToHttp().getResponse();
      void reply.status(409).type('text/plain').send(error.message);
    }
  }

  @CoreApi()
  @ServeUnix()
  @UseFilters(AsObject)
  @Controller('fails')
  class Fails {
    @Get('soft') soft() {
      throw new Soft('fell');
    }
    @Get('text') @UseFilters(AsText) text() {
      throw new Soft('as it is');
    }
    @Get('coded') coded() {
      throw new Coded('no', 403);
    }
    @Get('later') async later() {
      await Promise.resolve();
      throw new HttpException('too many', 429, { cause: new Error('secret') });
    }
    @Get('reply') reply(@Res() reply: FastifyReply) {
      void reply.status(404).send({ message: 'by hand', errorCode: 'BY_HAND' });
    }
  }

  it('become the envelope with their status and code', async () => {
    await start({ controllers: [Fails] });
    expect(await send('/fails/soft')).toMatchObject({
      status: 418,
      error: 'softly: fell',
      metadata: { hint: 'sit down' },
    });
    const coded = await send('/fails/coded');
    expect([coded.status, coded.error]).toEqual([403, 'no']);
    expect(coded.headers['x-microcluster-error']).toBe('CODED');
    expect(await send('/fails/later')).toMatchObject({ status: 429, error: 'too many' });
    const byHand = await send('/fails/reply');
    expect([byHand.status, byHand.error]).toEqual([404, 'by hand']);
    expect(byHand.headers['x-microcluster-error']).toBe('BY_HAND');
  });

  it('send a response of another content type unchanged', async () => {
    await start({ controllers: [Fails] });
    const response = await daemon.adapter.inject('/fails/text');
    expect([response.statusCode, response.body]).toEqual([409, 'as it is']);
  });
});

describe('middleware', () => {
  class Failing implements NestMiddleware {
    use(request: FastifyRequest['raw'], response: FastifyReply['raw'], next: (e?: Error) => void) {
      if (request.headers['x-answer'] === 'yes') {
        response.end('from middleware');
        return;
      }
      next(new HttpException('not past me', 402));
    }
  }

  @CoreApi()
  @ServeUnix()
  @Controller('watched')
  class Watched {
    @Get() get() {
      return 1;
    }
  }
  class Root {
    configure(consumer: MiddlewareConsumer) {
      consumer.apply(Failing).forRoutes('watched');
    }
  }

  it('can send its own response, and its errors are wrapped in the envelope', async () => {
    await start({ imports: [{ module: Root, controllers: [Watched] }] });
    expect(await send('/watched')).toMatchObject({ status: 402, error: 'not past me' });
    const headers = { 'x-answer': 'yes' };
    const response = await daemon.adapter.inject({ url: '/watched', headers });
    expect([response.statusCode, response.body]).toEqual([200, 'from middleware']);
  });

  it('is not reachable by untrusted callers on a path without a route', async () => {
    const configure = (app: INestApplication) => {
      app.use('/metrics', (_request: unknown, response: FastifyReply['raw']) => {
        response.end('metrics');
      });
    };
    await start({ controllers: [Watched] }, { configure });
    const ofTrusted = await daemon.adapter.inject('/metrics');
    expect([ofTrusted.statusCode, ofTrusted.body]).toEqual([200, 'metrics']);
    const untrusted = { listener: 'core', caller: { trusted: false } };
    const ofUntrusted = await injectAs(daemon.adapter, untrusted, { url: '/metrics' });
    expect(ofUntrusted.statusCode).toBe(404);
  });
});

describe('a global prefix', () => {
  @CoreApi()
  @ServeUnix()
  @Controller('items')
  class Items {
    @Get() get() {
      return 'prefixed';
    }
  }
  @CoreApi()
  @ServeUnix()
  @Controller('health')
  class Health {
    @Get() get() {
      return 'bare';
    }
  }

  it('applies to all paths except the excluded ones, and cannot be /core', async () => {
    const controllers = [Items, Health];
    await start(
      { controllers },
      { configure: (app) => void app.setGlobalPrefix('api', { exclude: ['health'] }) },
    );
    expect((await send('/api/items')).metadata).toBe('prefixed');
    expect((await send('/items')).status).toBe(404);
    expect((await send('/health')).metadata).toBe('bare');
    await expect(
      TestDaemon.create({ controllers }, { configure: (app) => void app.setGlobalPrefix('core') }),
    ).rejects.toThrow(/conflicts with reserved namespace "\/core"/);
  });
});

describe('request-scoped providers', () => {
  @Injectable({ scope: Scope.REQUEST })
  class Visit {
    static count = 0;
    readonly number = (Visit.count += 1);
    constructor(@Inject(REQUEST) private readonly request: FastifyRequest) {}
    get listener() {
      return requestContext(this.request).listener;
    }
  }

  @CoreApi()
  @ServeUnix()
  @Controller('visits')
  class Visits {
    constructor(private readonly visit: Visit) {}
    @Get() get(@Req() request: FastifyRequest) {
      return [this.visit.number, this.visit.listener, request.url];
    }
  }

  it('are created for each request and can inject it', async () => {
    await start({ controllers: [Visits], providers: [Visit] });
    const member = { listener: 'core', caller: { trusted: true } };
    expect((await send('/visits')).metadata).toEqual([1, 'unix', '/visits']);
    expect((await send('/visits?a', member)).metadata).toEqual([2, 'core', '/visits?a']);
  });
});
