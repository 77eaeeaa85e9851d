/** The order of startup and shutdown, and which callers wait for the database, on the embedded engine. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { DqliteDataSource } from '@microcluster/dqlite';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { Controller, Get, Inject, Injectable, Optional } from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import { Gauge } from 'prom-client';
import { DataSource } from 'typeorm';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { OnDatabaseClose, OnDatabaseOpen, OnStart } from '../cluster/hooks/hook-decorators.js';
import type { HookContext } from '../cluster/hooks/lifecycle-hooks.js';
import { Defaults, Item, SHOP, shopOf } from '../cluster/hooks/shop.fixture.js';
import { Daemon } from '../cluster/member/daemon.js';
import { MemberReset } from '../cluster/removal/member-reset.js';
import { PreInit, ServeUnix } from '../http/access/decorators.js';
import { LifecycleHookGate } from '../cluster/hooks/lifecycle-hook-gate.js';
import { Metrics } from '../operations/metrics/metrics.js';
import { TestApplication } from './application.fixture.js';

let stateDir: string;
let happened: string[];

beforeEach(async () => {
  stateDir = await mkdtemp(path.join(tmpdir(), 'lifecycle-'));
  happened = [];
});
afterEach(() => rm(stateDir, { recursive: true, force: true }));

const start = (...providers: Parameters<typeof shopOf>) =>
  TestApplication.start({ ...SHOP, stateDir }, shopOf(...providers));

function gate() {
  let open = () => undefined as void;
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { open, opened };
}

@Injectable()
class Counter {
  constructor(readonly source: DataSource) {}

  /** Records how many items `who` sees, or the error code. */
  async note(who: string): Promise<void> {
    const count = this.source.getRepository(Item).count();
    happened.push(`${who} ${await count.catch(({ code }) => code)}`);
  }
}

it('keeps the database open for the hooks of a global module that is imported first', async () => {
  // Without an injected dependency on the cluster, Nest itself would start this module first.
  @Injectable()
  class Consumer {
    constructor(readonly modules: ModuleRef) {}
    note = (who) => this.modules.get(Counter, { strict: false }).note(who);
    onApplicationBootstrap = () => this.note('bootstrap');
    onApplicationShutdown = () => this.note('shutdown');
  }
  const earlierImports = [{ module: class QueueModule {}, global: true, providers: [Consumer] }];
  {
    await using first = await start();
    await first.bootstrap();
  }

  const { app } = await TestApplication.start(
    { ...SHOP, stateDir },
    { ...shopOf(Counter), earlierImports },
  );
  await app.close();

  expect(happened).toEqual(['bootstrap 0', 'shutdown 0']);
});

it('starts a provider with an unresolved optional dependency after a hook that waits', async () => {
  @Injectable()
  class Mailer {
    @Optional() @Inject('TRANSPORT') transport: unknown;
    constructor(
      @Optional() @Inject('SETTINGS') readonly settings: unknown,
      readonly source: DataSource,
    ) {}
    onApplicationBootstrap(): void {
      happened.push('mailer');
    }
  }
  await using _started = await start(Defaults, Mailer);
  expect(happened).toEqual(['mailer']);
});

describe('before the database is open', () => {
  /** Starts an application whose lifecycle hook leaves `work` running, and resolves when `work` has begun. */
  async function startWith(work: (counter: Counter) => Promise<void>, args = {}) {
    const late = gate();
    @Injectable()
    class Worker extends Counter {
      onApplicationBootstrap(): void {
        void late.opened.then(() => work(this));
      }
    }
    const started = await TestApplication.start(
      { ...SHOP, stateDir, ...args },
      shopOf(Defaults, Worker),
    );
    await turn();
    late.open();
    await turn();
    return started;
  }

  it('background work waits, and runs after the lifecycle hooks that Nest called earlier', async () => {
    await using started = await startWith((counter) => counter.note('worker'));
    expect(happened).toEqual([]);
    await started.bootstrap();
    await expect.poll(() => happened).toEqual(['worker 2']);
  });

  it('background work keeps waiting when a bootstrap fails', async () => {
    const postBootstrap = vi.fn<() => void>().mockRejectedValueOnce(new Error('no disk'));
    await using started = await startWith((counter) => counter.note('worker'), {
      hooks: { postBootstrap },
    });
    await expect(started.bootstrap()).rejects.toThrow('no disk');
    expect(happened).toEqual([]);
    await started.bootstrap();
    await expect.poll(() => happened).toEqual(['worker 2']);
  });

  it.each([
    ['deadline', () => ({ deadlineMs: 5 })],
    ['signal', () => ({ signal: AbortSignal.timeout(5) })],
  ])('background work stops waiting at its own %s', async (_limit, options) => {
    await using _started = await startWith((counter) =>
      (counter.source as DqliteDataSource).withOptions(options(), () => counter.note('worker')),
    );
    await expect.poll(() => happened).toEqual(['worker NOT_OPEN']);
  });

  it('a cluster hook is rejected, but the work that it leaves running waits', async () => {
    @Injectable()
    class Starter extends Counter {
      @OnStart()
      async begin(): Promise<void> {
        await this.note('hook');
        void this.note('worker');
      }
    }
    await using started = await start(Starter);
    await started.bootstrap();
    await expect.poll(() => happened).toEqual(['hook NOT_OPEN', 'worker 0']);
  });

  it("a request and a metrics collector are rejected, also in a daemon's own process", async () => {
    @PreInit()
    @ServeUnix()
    @Controller('1.0/count')
    class Early extends Counter {
      @Get()
      count(): Promise<void> {
        return this.note('request');
      }
    }
    await using started = await TestApplication.start(
      { ...SHOP, stateDir },
      { controllers: [Early] },
    );
    started.app.get(LifecycleHookGate).ownsProcess = true;
    const metrics = started.app.get(Metrics);
    const collect = () => started.app.get(Early).note('collector');
    metrics.registry.registerMetric(
      new Gauge({ name: 'items', help: 'Items', registers: [], collect }),
    );
    await started.get('/1.0/count');
    await metrics.text();
    expect(happened).toEqual(['request NOT_OPEN', 'collector NOT_OPEN']);
  });
});

it("makes background work in a daemon's own process wait again after a removal", async () => {
  await using started = await start(Counter);
  started.app.get(LifecycleHookGate).ownsProcess = true;
  await started.bootstrap();
  await started.app.get(MemberReset).run();
  const noted = started.app.get(Counter).note('worker');
  await started.bootstrap();
  await noted;
  expect(happened).toEqual(['worker 0']);
});

describe('the database hooks', () => {
  @Injectable()
  class Hooks extends Counter {
    @OnDatabaseOpen()
    async open({ signal }: HookContext): Promise<void> {
      signal.addEventListener('abort', () => happened.push('aborted'));
      await this.note('open');
    }
    @OnDatabaseClose()
    close(): Promise<void> {
      return this.note('close');
    }
  }

  it("run at a bootstrap, a shutdown and a restart, between Nest's lifecycle hooks", async () => {
    @Injectable()
    class Flusher extends Counter {
      onModuleDestroy = () => this.note('destroy');
      beforeApplicationShutdown = () => this.note('before');
      onApplicationShutdown = () => this.note('shutdown');
    }
    const oneRun = ['open 2', 'destroy 2', 'before 2', 'aborted', 'close 2', 'shutdown 2'];
    {
      await using first = await start(Defaults, Hooks, Flusher);
      await first.bootstrap();
    }
    expect(happened.splice(0)).toEqual(oneRun);
    {
      await using _again = await start(Defaults, Hooks, Flusher);
    }
    expect(happened).toEqual(oneRun);
  });

  it('run once for each database when the member is removed and bootstrapped again', async () => {
    await using started = await start(Hooks);
    await started.bootstrap();
    await started.app.get(MemberReset).run();
    await started.bootstrap();
    expect(happened).toEqual(['open 0', 'aborted', 'close 0', 'open 0']);
  });

  it('do not run without a database', async () => {
    {
      await using _started = await start(Hooks);
    }
    expect(happened).toEqual([]);
  });

  it('delay readiness, and terminate the process if databaseOpen fails', async () => {
    const [entered, failing] = [gate(), gate()];
    const databaseOpen = async () => {
      entered.open();
      await failing.opened;
      throw new Error('no cache');
    };
    await using started = await TestApplication.start({ stateDir, hooks: { databaseOpen } });
    started.app.get(Daemon).onExitRequest((failure) => happened.push(String(failure?.message)));
    const bootstrapped = started.bootstrap();
    await entered.opened;
    expect((await started.get('/core/1.0/ready')).status).toBe(503);
    failing.open();
    await expect(bootstrapped).rejects.toThrow('no cache');
    expect(happened).toEqual(['Failed to run the databaseOpen hook: no cache']);
  });

  it('close the database even if databaseClose fails', async () => {
    const error = vi.fn<(event: unknown) => void>();
    const databaseClose = () => Promise.reject(new Error('no flush'));
    const logger = { log: () => undefined, warn: () => undefined, error };
    await using started = await TestApplication.start({ hooks: { databaseClose }, logger });
    await started.bootstrap();
    await started.app.get(Daemon).stop();
    expect(started.app.get(DataSource).isInitialized).toBe(false);
    expect(error.mock.calls).toMatchObject([[{ event: 'database-close-hook-failed' }]]);
  });
});

it.each([
  ['finishes its requests by default', {}, 200],
  ['cuts its requests with a drain timeout of 0', { drainConnectionsTimeout: 0 }, 'cut'],
])('a public server %s', async (_name, drain, expected) => {
  const [entered, released] = [gate(), gate()];
  @Controller('slow')
  class Slow extends Counter {
    @Get()
    async get(): Promise<number> {
      entered.open();
      await released.opened;
      return this.source.getRepository(Item).count();
    }
  }
  const address = await freeAddress();
  const web = { public: true, tls: false, serverConfig: { address }, ...drain };
  await using started = await TestApplication.start(
    { ...SHOP, servers: { web } },
    { controllers: [Slow] },
  );
  await started.bootstrap();
  const statusOf = (url: string) =>
    fetch(`http://${address}${url}`).then(
      ({ status }) => status,
      () => 'cut',
    );
  const status = statusOf('/slow');
  await entered.opened;
  const closed = started.app.close();
  await expect.poll(() => statusOf('/missing')).toBe('cut');
  released.open();
  expect(await status).toBe(expected);
  await closed;
});
