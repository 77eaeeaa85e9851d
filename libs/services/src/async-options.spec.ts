/** The `forRootAsync()` of every service that has options. */
import { Injectable, Module } from '@nestjs/common';
import { Interval } from '@nestjs/schedule';
import { Test } from '@microcluster/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ClusterCacheModule, ClusterCacheStore } from './cache/index.js';
import { ClusterChangesModule } from './changes/index.js';
import { ClusterFilesModule, FileStore } from './files/index.js';
import { ClusterLocksModule, Locks } from './locks/index.js';
import { ClusterQueueModule, JobQueue } from './queue/index.js';
import { QUEUE_SETTINGS } from './queue/queue-options.js';
import { ClusterSchedule, ClusterScheduleModule, OncePerCluster } from './schedule/index.js';
import { appModule, startMember } from './services.fixture.js';
import { ClusterThrottlerModule, ClusterThrottlerStorage } from './throttler/index.js';

abstract class Config {
  abstract readonly options: object;
}

/** The options arrive only after every provider that does not wait for them has been created. */
function fromConfig(options) {
  @Module({})
  class ConfigModule {}
  const useFactory = () => new Promise((resolve) => setImmediate(resolve, { options }));
  const providers = [{ provide: Config, useFactory }];
  return {
    imports: [Promise.resolve({ module: ConfigModule, providers, exports: [Config] })],
    inject: [Config, { token: 'absent', optional: true }],
    useFactory: async (config: Config) => config.options,
  };
}

const builder = (...imports) => Test.createTestingModule({ imports: [appModule({ imports })] });

@Injectable()
class Jobs {
  @OncePerCluster()
  @Interval(20)
  tick(): void {
    this.count += 1;
  }

  count = 0;
}

const SERVICES = [
  {
    module: ClusterCacheModule,
    service: ClusterCacheStore,
    options: { maxBytes: 1_024 },
    check: ({ get }) =>
      expect(get(ClusterCacheStore).set('key', 'x'.repeat(2_000))).rejects.toThrow('1024 bytes'),
  },
  {
    module: ClusterFilesModule,
    service: FileStore,
    options: { maxFileBytes: 3 },
    check: ({ get }) =>
      expect(get(FileStore).put('key', Buffer.from('four'))).rejects.toMatchObject({
        code: 'TOO_LARGE',
      }),
  },
  {
    module: ClusterLocksModule,
    service: Locks,
    options: { ttlMs: 12_345 },
    check: ({ get }) =>
      expect(get(Locks).withLock('name', () => get(Locks).list())).resolves.toMatchObject([
        { ttlMs: 12_345 },
      ]),
  },
  {
    module: ClusterQueueModule,
    service: JobQueue,
    options: { maxDataBytes: 100 },
    check: ({ get }) =>
      expect(get(JobQueue).add('name', 'x'.repeat(200))).rejects.toMatchObject({
        code: 'TOO_LARGE',
      }),
  },
  {
    module: ClusterScheduleModule,
    service: ClusterSchedule,
    options: { keepRuns: 2 },
    providers: [Jobs],
    check: async ({ get }) => {
      await expect.poll(() => get(Jobs).count).toBeGreaterThan(3);
      await expect.poll(() => get(ClusterSchedule).runs('Jobs.tick')).toHaveLength(2);
    },
  },
  {
    module: ClusterThrottlerModule,
    service: ClusterThrottlerStorage,
    options: { maxKeys: 1 },
    check: async ({ get }) => {
      const hit = (key) => get(ClusterThrottlerStorage).increment(key, 60_000, 9, 60_000, 'name');
      await hit('first');
      await hit('second');
      expect(await hit('first')).toMatchObject({ totalHits: 1 });
    },
  },
];

describe.each(SERVICES)('$module.name', ({ module, service, options, providers = [], check }) => {
  it('applies the options of a factory', async () => {
    const imports = [module.forRootAsync(fromConfig(options))];

    expect.hasAssertions();
    await check(await startMember({ imports, providers }));
  });

  it('rejects invalid options with the error of forRoot()', async () => {
    const invalid = { [Object.keys(options)[0]]: -1, unknown: true };
    const expected = await (async () => module.forRoot(invalid))().catch((error) => error);
    expect(expected).toMatchObject({ code: 'INVALID_ARGUMENT' });

    await expect(builder(module.forRootAsync(fromConfig(invalid))).compile()).rejects.toEqual(
      expected,
    );
  });

  it.each([
    ['throws', { useFactory: () => Promise.reject(new Error('No vault')) }, 'No vault'],
    ['injects the service', { inject: [service], useFactory: () => ({}) }, 'circular dependency'],
  ])('fails the startup if the factory %s', async (_, factory, message) => {
    await expect(builder(module.forRootAsync(factory)).compile()).rejects.toThrow(message);
  });

  it('rejects an option beside useFactory', () => {
    expect(() => module.forRootAsync({ useFactory: () => ({}), ...options })).toThrow(
      `${module.name}.forRootAsync() accepts only imports, inject and useFactory`,
    );
  });
});

describe('the queue, whose options reconcilers share', () => {
  async function settingsOf(testing) {
    const compiled = await testing.compile();
    onTestFinished(() => compiled.close());
    return compiled.get(QUEUE_SETTINGS);
  }

  it('uses an overridden provider, also if reconcilers are imported first', async () => {
    const testing = builder(
      ClusterChangesModule.forRoot(),
      ClusterQueueModule.forRootAsync(fromConfig({})),
    )
      .overrideProvider(Config)
      .useValue({ options: { keepFailed: 7 } });

    expect(await settingsOf(testing)).toMatchObject({ keepFailed: 7 });
  });

  it('has its defaults without its module, also in a test that mocks all unknown tokens', async () => {
    const testing = builder(ClusterChangesModule.forRoot()).useMocker(() => ({}));

    expect(await settingsOf(testing)).toMatchObject({ keepCompleted: 100 });
  });
});
