import { FastifyAdapter } from '@nestjs/platform-fastify';
import { TestingModule } from '@nestjs/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ItemsAppModule } from '../items.fixture.js';
import { Test } from '../module/index.js';

function incompatible(api: string): unknown {
  return expect.objectContaining({
    code: 'INCOMPATIBLE_DEPENDENCY',
    message: expect.stringContaining(api),
  });
}

function compile(): Promise<TestingModule> {
  return Test.createTestingModule({ imports: [ItemsAppModule] }).compile();
}

describe('with an incompatible dependency', () => {
  it.each(['createNestApplication', 'init', 'close'])(
    'compile() fails if TestingModule.%s() is missing',
    async (method) => {
      const { prototype } = TestingModule;
      const original = Object.getOwnPropertyDescriptor(prototype, method);
      Object.defineProperty(prototype, method, { configurable: true, value: undefined });
      onTestFinished(() => {
        if (original === undefined) Reflect.deleteProperty(prototype, method);
        else Object.defineProperty(prototype, method, original);
      });
      await expect(compile()).rejects.toThrow(incompatible(`TestingModule.${method}()`));
    },
  );

  it.each<[string, (adapter: FastifyAdapter) => unknown]>([
    [
      'Symbol(fastify.options)',
      (adapter) => {
        const instance: object = adapter.getInstance();
        const symbols = Object.getOwnPropertySymbols(instance);
        const key = symbols.find(({ description }) => description === 'fastify.options');
        if (key !== undefined) Reflect.deleteProperty(instance, key);
      },
    ],
    ['mutable FastifyInstance', (adapter) => Object.seal(adapter.getInstance())],
    ['mutable FastifyAdapter', (adapter) => Object.seal(adapter)],
  ])('createNestApplication() fails without the %s', async (api, change) => {
    const module = await compile();
    onTestFinished(() => module.close());
    const adapter = new FastifyAdapter();
    change(adapter);
    expect(() => module.createNestApplication(adapter)).toThrow(incompatible(api));
  });
});
