/** Nest lifecycle hooks that use the database, in complete applications on the embedded engine. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DqliteDataSource } from '@microcluster/dqlite';
import {
  Controller,
  Get,
  Injectable,
  Module,
  type MiddlewareConsumer,
  type NestMiddleware,
  type NestModule,
  type OnApplicationBootstrap,
  type OnModuleInit,
} from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { InjectRepository } from '@nestjs/typeorm';
import { DataSource, Repository } from 'typeorm';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { CoreApi, PreInit, ServeUnix } from '../../http/access/decorators.js';
import { TestApplication } from '../../module/application.fixture.js';
import { Daemon } from '../member/daemon.js';
import { MemberReset } from '../removal/member-reset.js';
import { ClusterState } from './cluster-state.js';
import { OnPostBootstrap } from './hook-decorators.js';
import { Defaults, Item, SHOP, shopOf } from './shop.fixture.js';

let stateDir: string;

beforeEach(async () => {
  stateDir = await mkdtemp(path.join(tmpdir(), 'start-hooks-'));
});
afterEach(async () => {
  await rm(stateDir, { recursive: true, force: true });
});

const start = (...providers: Parameters<typeof shopOf>): Promise<TestApplication> =>
  TestApplication.start({ ...SHOP, stateDir }, shopOf(...providers));

async function namesIn({ app }: TestApplication): Promise<string[]> {
  const items = await app
    .get(DataSource)
    .getRepository(Item)
    .find({ order: { id: 'ASC' } });
  return items.map(({ name }) => name);
}

it('seeds the database when the member is initialized, and not again after a restart', async () => {
  {
    await using first = await start(Defaults);
    expect(first.app.get(ClusterState).databaseStatus.open).toBe(false);
    await first.bootstrap();
    expect(await namesIn(first)).toEqual(['pen', 'ink']);
  }
  await using again = await start(Defaults);
  expect(await namesIn(again)).toEqual(['pen', 'ink']);
});

describe('hooks that wait for the database', () => {
  it('keep waiting when an initialization fails', async () => {
    const postBootstrap = vi.fn<() => void>().mockImplementationOnce(() => {
      throw new Error('not today');
    });
    await using started = await TestApplication.start(
      { ...SHOP, stateDir, hooks: { postBootstrap } },
      shopOf(Defaults),
    );
    await expect(started.bootstrap()).rejects.toThrow('not today');
    await started.bootstrap();
    expect(await namesIn(started)).toEqual(['pen', 'ink']);
  });

  it("resume in Nest's order, followed by their dependents, while unrelated hooks run at once", async () => {
    const done: string[] = [];
    @Injectable()
    class Settings implements OnModuleInit, OnApplicationBootstrap {
      unit = '';
      constructor(private readonly source: DataSource) {}
      async onModuleInit(): Promise<void> {
        await this.source.getRepository(Item).insert({ name: 'cent' });
        this.unit = 'cent';
        done.push('settings');
      }
      onApplicationBootstrap(): void {
        done.push('settings again');
      }
    }
    @Injectable()
    class Prices implements OnModuleInit {
      constructor(private readonly settings: Settings) {}
      onModuleInit(): void {
        done.push(`prices in ${this.settings.unit}`);
      }
    }
    @Injectable()
    class Report implements OnApplicationBootstrap {
      constructor(private readonly source: DataSource) {}
      async onApplicationBootstrap(): Promise<void> {
        done.push(`report on ${await this.source.getRepository(Item).count()}`);
      }
    }
    @Injectable()
    class Clock implements OnModuleInit {
      onModuleInit(): void {
        done.push('clock');
      }
    }
    await using started = await start(Settings, Prices, Report, Clock);
    expect(done).toEqual(['clock']);

    await started.bootstrap();

    expect(done.slice(0, 2)).toEqual(['clock', 'settings']);
    expect(done.slice(2).toSorted()).toEqual(['prices in cent', 'report on 1', 'settings again']);
  });

  it('make the queries that they do not await wait too', async () => {
    const unhandled = vi.fn<(error: unknown) => void>();
    process.on('unhandledRejection', unhandled);
    @Injectable()
    class Forgetful extends Defaults {
      override async onModuleInit(): Promise<void> {
        void super.onModuleInit();
      }
    }
    try {
      {
        await using started = await start(Forgetful);
        await started.bootstrap();
        await expect.poll(() => namesIn(started)).toEqual(['pen', 'ink']);
      }
      await rm(stateDir, { recursive: true });
      {
        await using _stopped = await start(Forgetful);
      }
    } finally {
      process.off('unhandledRejection', unhandled);
    }
    expect(unhandled).not.toHaveBeenCalled();
  });

  it('are rejected when the daemon stops', async () => {
    const onError = vi.fn<(error: unknown) => void>();
    @Injectable()
    class Catching extends Defaults {
      override onModuleInit(): Promise<void> {
        return super.onModuleInit().catch(onError);
      }
    }
    {
      await using _started = await start(Catching);
      expect(onError).not.toHaveBeenCalled();
    }
    expect(onError.mock.calls).toEqual([
      [expect.objectContaining({ message: expect.stringContaining('Daemon is shutting down') })],
    ]);
  });

  it('can run a batch', async () => {
    @Injectable()
    class Batching implements OnModuleInit {
      constructor(private readonly source: DqliteDataSource) {}
      async onModuleInit(): Promise<void> {
        const query = this.source.createQueryBuilder().insert().into(Item).values({ name: 'pen' });
        await this.source.batch([{ query, expectAffected: 1 }]);
      }
    }
    await using started = await start(Batching);
    await started.bootstrap();
    expect(await namesIn(started)).toEqual(['pen']);
  });

  it('can start a retryable transaction, whose attempts share one deadline', async () => {
    @Injectable()
    class Retrying implements OnModuleInit {
      constructor(private readonly source: DqliteDataSource) {}
      async onModuleInit(): Promise<void> {
        await this.source.retryableTransaction((manager) => manager.insert(Item, { name: 'pen' }));
      }
    }
    await using started = await start(Retrying);
    await started.bootstrap();
    expect(await namesIn(started)).toEqual(['pen']);
  });
});

describe('a hook that fails', () => {
  @Injectable()
  class Broken implements OnModuleInit {
    constructor(@InjectRepository(Item) private readonly items: Repository<Item>) {}
    async onModuleInit(): Promise<void> {
      await this.items.insert([{ name: 'pen' }, { name: 'pen' }]);
    }
  }

  it('fails the initialization, terminates the process, and fails every later start', async () => {
    const error = vi.fn<(message: unknown) => void>();
    const exits: unknown[] = [];
    {
      await using started = await TestApplication.start(
        { ...SHOP, stateDir, logger: { log: () => undefined, warn: () => undefined, error } },
        shopOf(Broken),
      );
      started.app.get(Daemon).onExitRequest((failure) => exits.push(failure));
      await expect(started.bootstrap()).rejects.toThrow(
        /Failed to run onModuleInit of Broken: .*UNIQUE constraint failed/,
      );
      expect((await started.app.inject('/core/1.0/ready')).statusCode).toBe(503);
    }
    const failure = expect.objectContaining({
      message: expect.stringContaining('onModuleInit of Broken'),
    });
    expect(exits).toEqual([failure]);
    expect(error.mock.calls).toEqual([
      [
        {
          event: 'application-not-started',
          error: failure,
          stack: expect.stringContaining('UNIQUE constraint failed'),
        },
      ],
    ]);
    await expect(start(Broken)).rejects.toThrow('Failed to run onModuleInit of Broken');
  });

  it('terminates the process even while it waits', async () => {
    @Injectable()
    class Import extends Defaults {
      override async onModuleInit(): Promise<void> {
        await Promise.all([super.onModuleInit(), opened]);
      }
    }
    let fail: (error: Error) => void = () => undefined;
    const opened = new Promise<void>((_resolve, reject) => {
      fail = reject;
    });
    await using started = await start(Import);
    const exit = new Promise<unknown>((resolve) => {
      started.app.get(Daemon).onExitRequest(resolve);
    });
    fail(new Error('no such file'));
    expect(String(await exit)).toContain('Failed to run onModuleInit of Import: no such file');
  });

  it('fails as in plain Nest if it has not queried the database', async () => {
    const failure = new Error('no');
    @Injectable()
    class Plain implements OnModuleInit {
      onModuleInit(): void {
        throw failure;
      }
    }
    await expect(start(Plain)).rejects.toBe(failure);
  });
});

it('serves only pre-init routes until the lifecycle hooks have finished', async () => {
  let finish: () => void = () => undefined;
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  @Injectable()
  class Slow extends Defaults {
    override async onModuleInit(): Promise<void> {
      await super.onModuleInit();
      await finished;
    }
  }
  @CoreApi()
  @ServeUnix()
  @Controller('1.0/items')
  class Items {
    constructor(private readonly source: DataSource) {}
    @Get()
    list(): Promise<number> {
      return this.source.getRepository(Item).count();
    }
  }
  @PreInit()
  @ServeUnix()
  @Controller('1.0/health')
  class AnyTime {
    @Get()
    check(): string {
      return 'ok';
    }
  }
  await using started = await TestApplication.start(
    { ...SHOP, stateDir },
    { ...shopOf(Slow), controllers: [Items, AnyTime] },
  );
  const statusOf = async (url: string): Promise<number> =>
    (await started.app.inject(url)).statusCode;
  const initialized = started.bootstrap();
  await expect.poll(() => statusOf('/core/1.0/ready')).toBe(503);
  expect((await started.app.inject('/1.0/items')).json()).toMatchObject({
    error_code: 503,
    error: 'The application has not started yet',
  });
  expect(await statusOf('/1.0/health')).toBe(200);
  expect(await statusOf('/core/1.0/cluster')).toBe(200);

  finish();
  await initialized;

  expect(await statusOf('/core/1.0/ready')).toBe(200);
  expect((await started.app.inject('/1.0/items')).json()).toMatchObject({ metadata: 2 });
});

it('requires a restart before a removed member is initialized again', async () => {
  await using started = await start(Defaults);
  await started.bootstrap();
  await started.app.get(MemberReset).run();
  await expect(started.bootstrap()).rejects.toThrow('restart the daemon first');
});

it('also wraps the hooks of middleware', async () => {
  @Injectable()
  class Count extends Defaults implements NestMiddleware {
    use(_request: unknown, _response: unknown, next: () => void): void {
      next();
    }
  }
  @Module(shopOf())
  class Counting implements NestModule {
    configure(consumer: MiddlewareConsumer): void {
      consumer.apply(Count).forRoutes('*path');
    }
  }
  await using started = await TestApplication.start({ ...SHOP, stateDir }, { imports: [Counting] });
  await started.bootstrap();
  expect(await namesIn(started)).toEqual(['pen', 'ink']);
});

it('lets a lifecycle hook initialize the member, and lets cluster hooks use the database meanwhile', async () => {
  @Injectable()
  class Bootstrapper implements OnApplicationBootstrap {
    constructor(
      private readonly host: HttpAdapterHost,
      @InjectRepository(Item) private readonly items: Repository<Item>,
    ) {}
    async onApplicationBootstrap(): Promise<void> {
      const payload = { bootstrap: true, name: 'c1', address: '127.0.0.1:0' };
      const { httpAdapter } = this.host;
      await httpAdapter.getInstance().inject({ method: 'POST', url: '/core/control', payload });
      await this.items.insert({ name: 'third' });
    }
    @OnPostBootstrap()
    async seed(): Promise<void> {
      await this.items.insert({ name: 'first' });
    }
  }
  await using started = await start(Defaults, Bootstrapper);
  expect(await namesIn(started)).toEqual(['first', 'third']);
});

it("restores a provider's original hook methods", async () => {
  const watched = new (class {
    onModuleInit(): void {}
    onApplicationBootstrap(): void {}
  })();
  const spy = vi.spyOn(watched, 'onModuleInit');
  await using _started = await start({ provide: 'watched', useValue: watched });
  expect(watched.onModuleInit).toBe(spy);
  expect(spy).toHaveBeenCalledTimes(1);
  expect(Object.getOwnPropertyNames(watched)).toEqual(['onModuleInit']);
});
