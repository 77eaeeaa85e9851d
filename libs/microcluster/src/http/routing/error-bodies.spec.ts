/** Endpoints with `@RawResponse()` send errors in Nest's format. All others send them in the envelope. */
import type { IncomingMessage } from 'node:http';
import {
  BadRequestException,
  Controller,
  Get,
  HttpException,
  NotFoundException,
  Param,
  type MiddlewareConsumer,
} from '@nestjs/common';
import { APP_FILTER } from '@nestjs/core';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreApi, RawResponse, ServeUnix } from '../access/decorators.js';
import { TestDaemon } from './daemon.fixture.js';
import { EnvelopeExceptionFilter } from './envelope-exception-filter.js';

/** The errors to throw, by the name in the path. */
const ERRORS: Readonly<Record<string, unknown>> = {
  missing: new NotFoundException('no such volume'),
  coded: new HttpException('teapot', 418, { errorCode: 'TEA' }),
  list: new BadRequestException(['a is short', 'b is long']),
  wrapping: new NotFoundException(Object.assign(new Error('ENOENT /secret'), { path: '/secret' })),
  unready: new MicroclusterError('NOT_READY', {}),
  defect: new Error('secret'),
};

@CoreApi()
@ServeUnix()
@Controller('envelope')
class InEnvelope {
  @Get(':error') get(@Param('error') name: string) {
    throw ERRORS[name];
  }
}

@CoreApi()
@ServeUnix()
@RawResponse()
@Controller('raw')
class Raw extends InEnvelope {}

/** Fails before the handler if a header requests it, either by throwing or by passing the error to `next`. */
class Middleware {
  use({ headers }: IncomingMessage, _response: unknown, next: (error?: unknown) => void) {
    const error = ERRORS[String(headers['x-error'])];
    if (headers['x-middleware'] === 'throws it') throw error;
    next(headers['x-middleware'] === 'passes it on' ? error : undefined);
  }
}

class Root {
  configure(consumer: MiddlewareConsumer) {
    consumer.apply(Middleware).forRoutes(Raw, InEnvelope);
  }
}

let daemon: TestDaemon;
beforeEach(async () => {
  daemon = await TestDaemon.create({
    imports: [{ module: Root, controllers: [InEnvelope, Raw] }],
    providers: [{ provide: APP_FILTER, useClass: EnvelopeExceptionFilter }],
  });
});
afterEach(() => daemon.close());

it.each(['is not involved', 'throws it', 'passes it on'])(
  'an error has the format of its route when middleware %s',
  async (middleware) => {
    const send = async (route: string, error: string) => {
      const headers = { 'x-middleware': middleware, 'x-error': error };
      const response = await daemon.adapter.inject({ url: `/${route}/${error}`, headers });
      const body: { error?: string; metadata?: unknown } = response.json();
      return { status: response.statusCode, body, code: response.headers['x-microcluster-error'] };
    };

    const raw: Record<string, unknown> = {};
    const envelopes: Record<string, unknown> = {};
    for (const name of Object.keys(ERRORS)) {
      raw[name] = (await send('raw', name)).body;
      const { status, body, code } = await send('envelope', name);
      envelopes[name] = [status, body.error, body.metadata, code];
    }

    expect(raw).toEqual({
      missing: { statusCode: 404, message: 'no such volume', error: 'Not Found' },
      coded: { statusCode: 418, message: 'teapot', errorCode: 'TEA' },
      list: { statusCode: 400, message: ['a is short', 'b is long'], error: 'Bad Request' },
      wrapping: { statusCode: 404, message: 'Not Found' },
      unready: { statusCode: 503, message: 'Daemon is not ready yet', errorCode: 'NOT_READY' },
      defect: { statusCode: 500, message: 'Internal server error' },
    });
    expect(envelopes).toEqual({
      missing: [404, 'no such volume', null, undefined],
      coded: [418, 'teapot', { errorCode: 'TEA' }, 'TEA'],
      list: [400, 'a is short; b is long', null, undefined],
      wrapping: [404, 'Not Found', null, undefined],
      unready: [503, 'Daemon is not ready yet', { errorCode: 'NOT_READY' }, 'NOT_READY'],
      defect: [500, 'Internal server error', null, undefined],
    });
  },
);

it('a request that the access check rejects has no envelope with @RawResponse() either', async () => {
  daemon.shuttingDown = true;
  const response = await daemon.adapter.inject('/raw/missing');
  expect(response.json()).toEqual({
    statusCode: 503,
    message: 'Daemon is shutting down',
    errorCode: 'SHUTTING_DOWN',
  });
});
