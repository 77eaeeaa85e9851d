/** The application's exception filters run before the framework's, however they are registered. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  Catch,
  Controller,
  Get,
  HttpException,
  Injectable,
  Module,
  NotFoundException,
  Scope,
  UseFilters,
  type ArgumentsHost,
  type ExceptionFilter,
  type INestApplication,
  type ModuleMetadata,
  type Type,
} from '@nestjs/common';
import {
  APP_FILTER,
  BaseExceptionFilter,
  ExternalContextCreator,
  HttpAdapterHost,
  NestFactory,
} from '@nestjs/core';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { DqliteError } from '@microcluster/dqlite';
import type { FastifyReply } from 'fastify';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { AllowedBeforeInit, CoreApi, ServeUnix } from '../http/access/decorators.js';
import { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { MicroclusterModule } from './microcluster.module.js';

class Teapot extends Error {}

@CoreApi()
@ServeUnix()
@AllowedBeforeInit()
@Controller('fails')
class Fails {
  @Get('defect') defect() {
    throw new Error('a defect');
  }
  @Get('teapot') teapot() {
    throw new Teapot('short and stout');
  }
  @Get('missing') missing() {
    throw new NotFoundException('no such thing');
  }
  @Get('outage') outage() {
    throw new DqliteError('NO_LEADER', { servers: '10.0.0.1:9000', reason: 'refused' });
  }
}

/** The errors that the application's filters have caught. */
let seen: unknown[] = [];

@Catch()
class Responding implements ExceptionFilter {
  catch(error: Error, host: ArgumentsHost) {
    seen.push(error.message);
    const reply: FastifyReply = host.switchToHttp().getResponse();
    void reply.status(418).send({ message: `mine: ${error.message}` });
  }
}

/** A filter like those of error trackers. Each test needs a new class, because the framework patches the prototype. */
function reportingFilter(): Type<BaseExceptionFilter> {
  @Catch()
  class Reporting extends BaseExceptionFilter {
    override catch(exception: Error, host: ArgumentsHost) {
      seen.push(exception.message);
      super.catch(exception, host);
    }
  }
  return Reporting;
}

const global = (useClass: Type<ExceptionFilter>, scope = Scope.DEFAULT) => ({
  provide: APP_FILTER,
  useClass,
  scope,
});

let directory: string;
let app: INestApplication | undefined;

beforeEach(async () => {
  seen = [];
  directory = await mkdtemp(path.join(tmpdir(), 'filters-'));
});
afterEach(async () => {
  await app?.close();
  app = undefined;
  await rm(directory, { recursive: true, force: true });
});

interface Arrangement {
  /** Providers of the root module. */
  readonly root?: ModuleMetadata['providers'];
  /** Providers of modules that are imported before and after `MicroclusterModule`. */
  readonly before?: ModuleMetadata['providers'];
  readonly after?: ModuleMetadata['providers'];
  readonly controllers?: ModuleMetadata['controllers'];
  readonly configure?: (app: INestApplication) => void;
}

async function start(arrangement: Arrangement): Promise<(url: string) => Promise<unknown[]>> {
  const { root = [], before = [], after = [], controllers = [Fails], configure } = arrangement;
  @Module({ providers: before })
  class Before {}
  @Module({ providers: after })
  class After {}
  const silent = { log: () => undefined, warn: () => undefined, error: () => undefined };
  const settings = { stateDir: directory, version: '1', engine: 'sqlite', logger: silent } as const;
  @Module({
    imports: [Before, MicroclusterModule.forRoot(settings), After],
    providers: root,
    controllers,
  })
  class Root {}
  const created = await NestFactory.create<NestFastifyApplication>(
    Root,
    new MicroclusterAdapter(),
    {
      logger: false,
      abortOnError: false,
    },
  );
  app = created;
  configure?.(created);
  await created.init();
  return async (url) => {
    const response = await created.inject(url);
    const { type, error }: { type?: string; error?: string } = response.json();
    const code = response.headers['x-microcluster-error'];
    return [response.statusCode, type, error, ...(code === undefined ? [] : [code])];
  };
}

describe("an application's filter", () => {
  it.each<[string, Arrangement]>([
    ['the root module', { root: [global(Responding)] }],
    ['a module imported before', { before: [global(Responding)] }],
    ['a module imported after', { after: [global(Responding)] }],
    ['useGlobalFilters', { configure: (created) => created.useGlobalFilters(new Responding()) }],
    ['request-scoped', { root: [global(Responding, Scope.REQUEST)] }],
  ])('responds instead of the framework (%s)', async (_where, arrangement) => {
    const send = await start(arrangement);
    expect(await send('/fails/defect')).toEqual([418, 'error', 'mine: a defect']);
    expect(await send('/fails/missing')).toEqual([418, 'error', 'mine: no such thing']);
    expect(seen).toEqual(['a defect', 'no such thing']);
  });

  it('that catches one exception class leaves the others to the framework', async () => {
    @Catch(Teapot)
    class ForTeapots extends Responding {}
    const send = await start({ root: [global(ForTeapots)] });
    expect(await send('/fails/teapot')).toEqual([418, 'error', 'mine: short and stout']);
    expect(await send('/fails/defect')).toEqual([500, 'error', 'Internal server error']);
    expect(await send('/fails/missing')).toEqual([404, 'error', 'no such thing']);
    expect(seen).toEqual(['short and stout']);
  });
});

describe('a filter that delegates to BaseExceptionFilter', () => {
  it.each<[string, (filter: Type<BaseExceptionFilter>) => Arrangement]>([
    ['in a module', (filter) => ({ root: [global(filter)] })],
    ['request-scoped', (filter) => ({ root: [global(filter, Scope.REQUEST)] })],
    [
      'useGlobalFilters',
      (filter) => ({
        configure: (created) =>
          created.useGlobalFilters(new filter(created.get(HttpAdapterHost).httpAdapter)),
      }),
    ],
    [
      'on a controller',
      (filter) => {
        @CoreApi()
        @ServeUnix()
        @AllowedBeforeInit()
        @UseFilters(filter)
        @Controller('fails')
        class Filtered extends Fails {}
        return { controllers: [Filtered] };
      },
    ],
  ])('sees every error and changes no response (%s)', async (_where, arrange) => {
    const urls = ['defect', 'missing', 'outage', 'nowhere'].map((name) => `/fails/${name}`);
    const sendPlain = await start({});
    const plain = [];
    for (const url of urls) plain.push(await sendPlain(url));
    await app?.close();

    const send = await start(arrange(reportingFilter()));
    for (const [at, url] of urls.entries()) expect(await send(url)).toEqual(plain[at]);

    expect(plain.map(([status, , , code]) => [status, code])).toEqual([
      [500, undefined],
      [404, undefined],
      [503, 'NO_LEADER'],
      [404, 'NOT_FOUND'],
    ]);
    expect(seen.slice(0, 3)).toEqual([
      'a defect',
      'no such thing',
      expect.stringContaining('No leader was found among 10.0.0.1:9000'),
    ]);
  });
});

it('a patched filter class behaves as in plain Nest in another application of the same process', async () => {
  const filter = reportingFilter();
  await start({ root: [global(filter, Scope.REQUEST)] });
  @Module({ controllers: [Fails], providers: [global(filter)] })
  class Plain {}
  const plain = await NestFactory.create<NestFastifyApplication>(Plain, new FastifyAdapter(), {
    logger: false,
  });
  try {
    await plain.init();
    const response = await plain.inject('/fails/outage');
    expect(response.json()).toEqual({ statusCode: 500, message: 'Internal server error' });
  } finally {
    await plain.close();
  }
});

describe('outside an HTTP request', () => {
  @Injectable()
  class Resolver {
    resolve() {
      throw new HttpException('of the resolver', 400);
    }
  }

  it.each(['graphql', 'http'])(
    'an error is rethrown unchanged in a context of type %s',
    async (type) => {
      await start({ root: [Resolver] });
      const creator = app?.get(ExternalContextCreator);
      const resolver = app?.get(Resolver);
      if (creator === undefined || resolver === undefined) throw new Error('no application');
      const options = { guards: true, filters: true, interceptors: true };
      const call = creator.create(
        resolver,
        resolver.resolve,
        'resolve',
        undefined,
        undefined,
        undefined,
        undefined,
        options,
        type,
      );
      await expect(call({}, { id: 1 }, {}, {})).rejects.toEqual(
        new HttpException('of the resolver', 400),
      );
    },
  );
});
