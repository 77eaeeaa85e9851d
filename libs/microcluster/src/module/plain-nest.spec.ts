import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import {
  BadRequestException,
  Body,
  Controller,
  Get,
  Header,
  Head,
  HttpCode,
  Param,
  Post,
  Put,
  Query,
  Redirect,
  Req,
  Res,
  Sse,
  StreamableFile,
  type INestApplication,
  type MiddlewareConsumer,
  type ModuleMetadata,
  type NestModule,
  Module,
} from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { of } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CoreApi, ServeUnix } from '../http/access/decorators.js';
import type { MicroclusterAdapterOptions } from '../http/routing/microcluster-adapter.js';
import { TestApplication } from './application.fixture.js';

@Controller()
class RootController {
  @Get() greet() {
    return 'hello';
  }
}

@Controller('cats')
class CatsController {
  @Get() list(@Query('name') name?: string) {
    return [{ name: name ?? 'Tom' }];
  }
  @Get('missing') missing() {
    throw new BadRequestException(['name must be a string', 'age must be a number']);
  }
  @Get('broken') broken() {
    throw new TypeError('secret');
  }
  @Get('empty') empty() {}
  @Get('null') nothing() {
    return null;
  }
  @Get('file') file() {
    return new StreamableFile(Buffer.from('text'), { type: 'text/plain' });
  }
  @Get('moved') @Redirect('/cats', 301) moved() {}
  @Get('raw') raw(@Res() reply: FastifyReply) {
    void reply.status(202).header('x-mine', 'yes').send({ raw: true });
  }
  @Get('passed') passed(@Res({ passthrough: true }) reply: FastifyReply) {
    void reply.status(201);
    return { passed: true };
  }
  @Get('who') who(@Req() request: FastifyRequest) {
    return { ip: request.ip, protocol: request.protocol, host: request.host };
  }
  @Sse('events') events() {
    return of({ data: 'one' });
  }
  @Get(':id') one(@Param('id') id: string) {
    return { id };
  }
  @Head('head/only') only() {}
  @Post() make(@Body() body: unknown) {
    return body;
  }
  @Post('quiet') @HttpCode(204) quiet() {}
  @Put(':id') @Header('x-put', '1') put(@Res({ passthrough: true }) reply: FastifyReply) {
    void reply.status(201);
    return 'put';
  }
}

/** Served on the cluster's listeners. The plain Nest application does not declare it. */
@CoreApi()
@ServeUnix()
@Controller('members')
class MembersController {
  @Get() list() {
    return ['m1'];
  }
}

@Module({ controllers: [RootController, CatsController] })
class CatsModule implements NestModule {
  configure(consumer: MiddlewareConsumer) {
    consumer
      .apply((_request: IncomingMessage, response: { end(text: string): void }) =>
        response.end('from middleware'),
      )
      .forRoutes('handled-by-middleware');
    consumer
      .apply(() => {
        throw new BadRequestException('middleware says no');
      })
      .forRoutes('rejected-by-middleware');
  }
}

interface RecordedResponse {
  readonly status: number | undefined;
  readonly headers: NodeJS.Dict<string | string[]>;
  readonly body: string;
}

async function send(
  port: number,
  method: string,
  path: string,
  body?: string,
  headers: Record<string, string> = {},
): Promise<RecordedResponse> {
  const outgoing = httpRequest({ port, host: '127.0.0.1', method, path, agent: false, headers });
  outgoing.end(body);
  const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
  let text = '';
  response.setEncoding('utf8');
  for await (const chunk of response) text += chunk;
  const { date: _date, ...rest } = response.headers;
  return {
    status: response.statusCode,
    headers: rest,
    body: text.replaceAll(String(port), 'PORT'),
  };
}

const json = { 'content-type': 'application/json' };

const REQUESTS: [string, string, (string | undefined)?, Record<string, string>?][] = [
  ['GET', '/'],
  ['HEAD', '/'],
  ['GET', '/cats'],
  ['GET', '/cats/'],
  ['GET', '/cats?name=J%C3%BCrgen'],
  ['HEAD', '/cats'],
  ['HEAD', '/cats/head/only'],
  ['GET', '/cats/missing'],
  ['GET', '/cats/broken'],
  ['GET', '/cats/empty'],
  ['GET', '/cats/null'],
  ['GET', '/cats/file'],
  ['GET', '/cats/moved'],
  ['GET', '/cats/raw'],
  ['GET', '/cats/passed'],
  ['GET', '/cats/who'],
  ['GET', '/cats/events'],
  ['GET', '/cats/1'],
  ['GET', '/cats/%'],
  ['GET', `/cats/${'x'.repeat(200)}`],
  ['POST', '/cats', '{"name":"Tom"}', json],
  ['POST', '/cats', '{"name":', json],
  ['POST', '/cats', 'a=b&c=d', { 'content-type': 'application/x-www-form-urlencoded' }],
  ['POST', '/cats', '<x/>', { 'content-type': 'application/xml' }],
  ['POST', '/cats', `"${'x'.repeat(1_100_000)}"`, json],
  ['POST', '/cats/quiet'],
  ['PUT', '/cats/1'],
  ['DELETE', '/cats/1'],
  ['PATCH', '/nowhere'],
  ['GET', '/nowhere'],
  ['POST', '/nowhere', '{', json],
  ['OPTIONS', '/cats'],
  ['GET', '/core/1.0'],
  ['GET', '/plugin/route'],
  ['GET', '/handled-by-middleware'],
  ['GET', '/rejected-by-middleware'],
  ['GET', '/cats', undefined, { origin: 'https://example.org' }],
  [
    'OPTIONS',
    '/cats',
    undefined,
    { origin: 'https://a.org', 'access-control-request-method': 'PUT' },
  ],
];

function configure(app: INestApplication) {
  app.enableCors({ origin: ['https://example.org', 'https://a.org'] });
  app
    .getHttpAdapter()
    .getInstance()
    .register(
      async (instance: { get(path: string, handler: () => Promise<unknown>): void }) => {
        instance.get('/route', async () => ({ plugin: true }));
      },
      { prefix: '/plugin' },
    );
}

/** The same application twice: on plain Nest with Fastify, and on a member with a public server. */
class Pair implements AsyncDisposable {
  private constructor(
    private readonly plain: INestApplication,
    readonly member: TestApplication,
    readonly ports: { readonly plain: number; readonly ours: number },
  ) {}

  static async start(http: Pick<MicroclusterAdapterOptions, 'http' | 'frameworkErrors'> = {}) {
    const metadata: ModuleMetadata = { imports: [CatsModule] };
    @Module(metadata)
    class Plain {}
    const plain = await NestFactory.create(Plain, new FastifyAdapter(http), { logger: false });
    configure(plain);
    await plain.listen(0, '127.0.0.1');
    const address = await freeAddress();
    const member = await TestApplication.start(
      { servers: { web: { public: true, tls: false, serverConfig: { address } } } },
      { ...metadata, controllers: [MembersController] },
      configure,
      http,
    );
    await member.bootstrap();
    return new Pair(plain, member, {
      plain: (plain.getHttpServer().address() as AddressInfo).port,
      ours: Number(address.split(':')[1]),
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.plain.close();
    await this.member[Symbol.asyncDispose]();
  }
}

describe('a public server responds as Nest on Fastify does', () => {
  let application: TestApplication;
  let ports: Pair['ports'];
  let pair: Pair;

  beforeAll(async () => {
    pair = await Pair.start();
    ({ ports, member: application } = pair);
  });
  afterAll(() => pair[Symbol.asyncDispose]());

  it.each(REQUESTS)('%s %.40s', async (method, path, body, headers) => {
    const expected = await send(ports.plain, method, path, body, headers);
    expect(await send(ports.ours, method, path, body, headers)).toEqual(expected);
  });

  it('except for tagged controllers, which stay on their own listeners', async () => {
    expect((await send(ports.ours, 'GET', '/members')).status).toBe(404);
    const result = await application.get('/members');
    expect(JSON.parse(result.body)).toMatchObject({ type: 'sync', metadata: ['m1'] });
  });
});

it('Node and Fastify options also apply to a public server', async () => {
  await using pair = await Pair.start({
    http: { maxHeaderSize: 1_000 },
    frameworkErrors: (error, _request, reply) => {
      reply.hijack();
      reply.raw.writeHead(400).end(error.code);
    },
  });
  const { plain, ours } = pair.ports;
  const large = { 'x-large': 'x'.repeat(2_000) };
  const expected = [
    await send(plain, 'GET', '/cats', undefined, large),
    await send(plain, 'GET', '/%'),
  ];
  expect(expected.map(({ status }) => status)).toEqual([431, 400]);
  expect([
    await send(ours, 'GET', '/cats', undefined, large),
    await send(ours, 'GET', '/%'),
  ]).toEqual(expected);
});
