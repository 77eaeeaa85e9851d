/** The access guards, and errors that occur outside handlers. */
import {
  Controller,
  ForbiddenException,
  Get,
  UseGuards,
  type MiddlewareConsumer,
  type NestModule,
  Module,
} from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { afterEach, describe, expect, it } from 'vitest';
import { AllowUntrusted, CoreApi, PreInit, ServeUnix } from '../access/decorators.js';
import { InitializedGuard, ListenerGuard, TrustGuard } from '../access/guards.js';
import { TestDaemon } from './daemon.fixture.js';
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

describe('the guards', () => {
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
