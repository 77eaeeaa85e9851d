import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { createRequire } from 'node:module';
import { assert, describe, expect, it, onTestFinished, vi } from 'vitest';
import { MicroclusterAdapter } from '../../http/routing/microcluster-adapter.js';

const requireFromFastify = createRequire(createRequire(import.meta.url).resolve('fastify'));

function incompatible(api: string): unknown {
  return expect.objectContaining({
    code: 'INCOMPATIBLE_DEPENDENCY',
    message: expect.stringContaining(api),
  });
}

/** Changes each Fastify instance that the current test creates, before the adapter sees it. */
function changeFastify(change: (instance: object) => unknown): void {
  const onCreated = (message: unknown): void =>
    void change((message as { fastify: object }).fastify);
  subscribe('fastify.initialization', onCreated);
  onTestFinished(() => void unsubscribe('fastify.initialization', onCreated));
}

describe('with an incompatible Fastify', () => {
  it.each(['inject', 'routing', 'getDefaultJsonParser', 'hasRoute', 'findRoute'])(
    'the adapter cannot be created if %s() is missing',
    (method) => {
      changeFastify((instance) => Reflect.deleteProperty(instance, method));
      expect(() => new MicroclusterAdapter()).toThrow(incompatible(`FastifyInstance.${method}()`));
    },
  );

  it('the adapter cannot be created if a method is read-only', () => {
    changeFastify((instance) =>
      Object.defineProperty(instance, 'routing', { writable: false, configurable: false }),
    );
    expect(() => new MicroclusterAdapter()).toThrow(incompatible('FastifyInstance.routing()'));
  });

  it('a route cannot be registered if constraint stores receive handlers instead of bit masks', () => {
    const { prototype } = requireFromFastify('find-my-way/lib/handler-storage.js');
    const spy = vi.spyOn(prototype, '_buildConstraintStore').mockImplementation((store) => {
      (store as Map<unknown, unknown>).set('value', () => undefined);
    });
    onTestFinished(() => spy.mockRestore());
    const instance = new MicroclusterAdapter().getInstance();
    expect(() => instance.get('/items', () => [])).toThrow(incompatible('bit mask'));
  });

  it('inject() fails if light-my-request exports something else', () => {
    const original: unknown = requireFromFastify('light-my-request');
    const module = requireFromFastify.cache[requireFromFastify.resolve('light-my-request')];
    assert(module !== undefined);
    module.exports = { default: original };
    onTestFinished(() => void (module.exports = original));
    expect(() => new MicroclusterAdapter().inject('/')).toThrow(incompatible('light-my-request'));
  });
});

describe('the patched instance', () => {
  it('lets a plugin look up its routes despite the listener constraint', async () => {
    const instance = new MicroclusterAdapter().getInstance();
    instance.get('/items/:id', () => []);
    await instance.ready();
    onTestFinished(() => instance.close());
    expect(instance.hasRoute({ method: 'GET', url: '/items/:id' })).toBe(true);
    expect(instance.hasRoute({ method: 'GET', url: '/other' })).toBe(false);
    expect(instance.findRoute({ method: 'GET', url: '/items/7' })).toMatchObject({
      params: { id: '7' },
    });
    expect(instance.findRoute({ method: 'GET', url: '/other' })).toBeNull();
  });
});
