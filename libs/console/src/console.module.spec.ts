/** `ConsoleModule.forRootAsync()`, whose options configure both the console and the management server. */
import {
  BearerTokens,
  ClusterState,
  ManagementServer,
  MicroclusterModule,
  ScopeCatalog,
} from '@microcluster/nest';
import { Test } from '@microcluster/testing';
import { Module } from '@nestjs/common';
import { DataSource } from 'typeorm';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ConsoleModule } from './console.module.js';

const builder = (...imports) =>
  Test.createTestingModule({
    imports: [MicroclusterModule.forRoot({ version: '1.0.0' }), ...imports],
  });

it('applies the options of a factory, which it calls once', async () => {
  @Module({ providers: [{ provide: 'title', useValue: 'Real' }], exports: ['title'] })
  class ConfigModule {}
  const useFactory = vi.fn<(title: string) => Promise<object>>(async (title) => {
    await new Promise(setImmediate);
    const scopes = { 'volumes:read': { description: 'List volumes' } };
    return { title, address: 'http://127.0.0.1:8444', users: true, setup: true, scopes };
  });
  const options = { imports: [ConfigModule], inject: ['title', DataSource], useFactory };
  const module = await builder(ConsoleModule.forRootAsync(options))
    .overrideProvider('title')
    .useValue('Acme')
    .compile();
  onTestFinished(() => module.close());
  await module.init();

  const server = module.get(ManagementServer);
  expect(server).toMatchObject({ isEnabled: true, hasUsers: true, hasSetup: true });
  expect(await (await fetch(server.url)).text()).toContain('<title>Acme</title>');
  expect(module.get(ScopeCatalog).all.map(({ name }) => name)).toContain('volumes:read');
  expect(useFactory).toHaveBeenCalledOnce();
});

it.each([
  [{ title: ' ', port: 1 }, /title must be one line.*"port"/],
  [{ address: 'nowhere' }, /The management address is/],
  [{ setup: true }, /needs the built-in users/],
])('rejects %j with the error of forRoot()', async (options, message) => {
  const errorOf = async (create) =>
    (async () => builder(create()).compile())().catch((error) => error);
  const expected = await errorOf(() => ConsoleModule.forRoot(options));
  expect(expected.message).toMatch(message);

  expect(await errorOf(() => ConsoleModule.forRootAsync({ useFactory: () => options }))).toEqual(
    expected,
  );
});

it.each([
  ['throws', { useFactory: () => Promise.reject(new Error('No vault')) }, 'No vault'],
  [
    'returns nothing',
    { useFactory: () => undefined },
    'ConsoleModule.forRootAsync() returned undefined',
  ],
])('fails the startup if the factory %s', async (_, options, message) => {
  await expect(builder(ConsoleModule.forRootAsync(options)).compile()).rejects.toThrow(message);
});

describe.each(['before', 'after'])('imported %s MicroclusterModule', (position) => {
  it.each([ClusterState, ManagementServer, BearerTokens])(
    'reports that $name causes a circular dependency',
    async (token) => {
      const imports = [
        ConsoleModule.forRootAsync({ inject: [token], useFactory: () => ({}) }),
        MicroclusterModule.forRoot({ version: '1.0.0' }),
      ];
      if (position === 'after') imports.reverse();

      await expect(Test.createTestingModule({ imports }).compile()).rejects.toThrow(
        'circular dependency',
      );
    },
  );
});

it('fails the startup if another module also configures the management server with a factory', async () => {
  const options = { useFactory: () => ({}) };
  const both = builder(
    ConsoleModule.forRootAsync(options),
    MicroclusterModule.forManagementAsync(options),
  );

  await expect(both.compile()).rejects.toThrow('Two modules configure the management server');
});

it.each([undefined, { useClass: 'Factory' }])('requires useFactory in %j', (options) => {
  expect(() => ConsoleModule.forRootAsync(options)).toThrow(
    'ConsoleModule.forRootAsync() requires useFactory',
  );
});
