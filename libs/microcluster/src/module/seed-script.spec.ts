/** A script that loads the application's module to reach the database. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Module, type INestApplicationContext, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { DataSource } from 'typeorm';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { silentLogger } from '../settings/settings.fixture.js';
import { TestApplication } from './application.fixture.js';
import type { DaemonArgs } from './daemon-args.js';
import { MicroclusterModule } from './microcluster.module.js';

const OPTIONS = { logger: false, abortOnError: false } as const;
/** Node and Nest print the stack of an error, not its message. */
const ADVICE = { stack: expect.stringMatching(/@CliCommand\(\).*onModuleInit.*migration/) };

type Create = (module: Type) => Promise<INestApplicationContext>;

const context: Create = (module) => NestFactory.createApplicationContext(module, OPTIONS);
const withAdapter: Create = (module) =>
  NestFactory.create(module, new MicroclusterAdapter(), OPTIONS);
const withFastify: Create = (module) => NestFactory.create(module, new FastifyAdapter(), OPTIONS);

let stateDir: string;
let servers: NonNullable<DaemonArgs['servers']>;

beforeEach(async () => {
  stateDir = await mkdtemp(path.join(tmpdir(), 'seed-'));
  servers = { web: { public: true, tls: false, serverConfig: { address: await freeAddress() } } };
});

afterEach(() => rm(stateDir, { recursive: true, force: true }));

async function seed(create: Create, args: Partial<DaemonArgs>): Promise<unknown> {
  const all = { version: '1.2.3', engine: 'sqlite', logger: silentLogger, servers } as const;
  @Module({ imports: [MicroclusterModule.forRoot({ ...all, ...args })] })
  class Application {}
  const app = await create(Application);
  onTestFinished(() => app.close());
  return app.get(DataSource).transaction((manager) => manager.query('SELECT 1 AS one'));
}

async function stoppedMember(): Promise<void> {
  await using member = await TestApplication.start({ stateDir, servers });
  await member.bootstrap();
}

describe.each([
  ['an application context', context],
  ['an application with the adapter', withAdapter],
  ['an application with plain Fastify', withFastify],
])('the first error of %s says what to do instead', (_name, create) => {
  it('without a state directory', async () => {
    await expect(seed(create, {})).rejects.toMatchObject(ADVICE);
  });

  it('with an empty state directory', async () => {
    await expect(seed(create, { stateDir })).rejects.toMatchObject(ADVICE);
  });

  it('while the daemon runs', async () => {
    await using _member = await TestApplication.start({ stateDir });

    await expect(seed(create, { stateDir })).rejects.toMatchObject({ ...ADVICE, code: 'FAILED' });
  });

  it('while the daemon is stopped', async () => {
    await stoppedMember();

    await expect(seed(create, { stateDir })).rejects.toMatchObject(ADVICE);
  });
});

it('lets a script that starts the only member use the database', async () => {
  await stoppedMember();

  const start: Create = async (module) => (await withAdapter(module)).init();

  expect(await seed(start, { stateDir })).toEqual([{ one: 1 }]);
});
