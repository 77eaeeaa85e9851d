/** How Nest calls its HTTP adapter. These calls cannot be probed at startup, so they are pinned here. */
import { Controller, Get, Module, Post } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { expect, it, onTestFinished, vi } from 'vitest';

@Controller('items')
class ItemsController {
  @Get() list() {}
  @Post() create() {}
}

@Module({ controllers: [ItemsController] })
class AppModule {}

async function start(adapter: FastifyAdapter): Promise<NestFastifyApplication> {
  const app = await NestFactory.create<NestFastifyApplication>(AppModule, adapter, {
    logger: false,
  });
  onTestFinished(() => app.close());
  return app.init();
}

it('sets the error handler after all routes, and names each handler Controller.method', async () => {
  const calls: string[] = [];
  const adapter = new FastifyAdapter();
  adapter.getInstance().addHook('onRoute', ({ method, handler }) => {
    if (method !== 'HEAD') calls.push(handler.name);
  });
  for (const name of ['setNotFoundHandler', 'setErrorHandler'] as const) {
    vi.spyOn(adapter, name).mockImplementation((() => calls.push(name)) as never);
  }
  await start(adapter);
  expect(calls).toEqual([
    'ItemsController.list',
    'ItemsController.create',
    'setNotFoundHandler',
    'setErrorHandler',
  ]);
});

it('gets its JSON parser from getDefaultJsonParser() of the Fastify instance', async () => {
  const adapter = new FastifyAdapter();
  const getParser = vi.spyOn(adapter.getInstance(), 'getDefaultJsonParser');
  const app = await start(adapter);
  await app.inject({ method: 'POST', url: '/items', payload: {} });
  expect(getParser).toHaveBeenCalled();
});
