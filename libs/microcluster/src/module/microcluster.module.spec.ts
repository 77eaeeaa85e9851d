/** The module as Nest developers use it: forRoot, all forms of forRootAsync, overrides, inject and repositories. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  Controller,
  forwardRef,
  Get,
  Inject,
  Injectable,
  Module,
  type DynamicModule,
  type INestApplication,
} from '@nestjs/common';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { DqliteDataSource, SqliteEngine } from '@microcluster/dqlite';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { Test, type TestingModuleBuilder } from '@nestjs/testing';
import { InjectRepository, TypeOrmModule, getDataSourceToken } from '@nestjs/typeorm';
import { Column, DataSource, Entity, PrimaryGeneratedColumn, type Repository } from 'typeorm';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { CoreApi, PreInit, ServeUnix } from '../http/access/decorators.js';
import { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { EventLoopMonitor } from '../operations/health/event-loop-monitor.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../settings/parse-daemon-args.js';
import type { SchemaUpdate } from '../settings/schema-update.js';
import { silentLogger } from '../settings/settings.fixture.js';
import type { DynamicDaemonArgs } from './daemon-args.js';
import { MicroclusterModule, type DaemonArgsFactory } from './microcluster.module.js';

@Entity({ name: 'notes' })
class Note {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column({ type: 'text' })
  text!: string;
}

const GREETING = Symbol('greeting');

@CoreApi()
@ServeUnix()
@PreInit()
@Controller('1.0/notes')
class Notes {
  constructor(
    @InjectRepository(Note) private readonly notes: Repository<Note>,
    @Inject(GREETING) private readonly greeting: string,
  ) {}

  @Get()
  list(): Promise<Note[]> {
    return this.notes.find();
  }

  @Get('greeting')
  greet(): string {
    return this.greeting;
  }
}

let directory: string;
let app: INestApplication | undefined;

beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'module-'));
});
afterEach(async () => {
  await app?.close();
  app = undefined;
  await rm(directory, { recursive: true, force: true, maxRetries: 5 });
});

/**
 * The module in an application that also opens a second database, which is the default data source unless it has a
 * name.
 */
function withSecondDatabase(name?: string, entities = [Note]): DynamicModule {
  const module = MicroclusterModule.forRoot({ ...settings(), entities });
  const other = TypeOrmModule.forRootAsync({
    ...(name !== undefined && { name }),
    useFactory: () => ({
      type: 'better-sqlite3',
      database: ':memory:',
      manualInitialization: true,
    }),
    dataSourceFactory: async () =>
      new DqliteDataSource({ engine: () => new SqliteEngine({ file: ':memory:' }) }),
  });
  return { ...module, imports: [...(module.imports ?? []), other] };
}

/** Starts an application that imports the module, as a user's test would. */
async function start(
  module: DynamicModule,
  override: (builder: TestingModuleBuilder) => void = () => undefined,
): Promise<NestFastifyApplication> {
  @Module({
    imports: [module, TypeOrmModule.forFeature([Note])],
    controllers: [Notes],
    providers: [{ provide: GREETING, useValue: 'hello' }],
  })
  class Application {}
  const builder = Test.createTestingModule({ imports: [Application] });
  override(builder);
  const compiled = await builder.compile();
  const created = compiled.createNestApplication<NestFastifyApplication>(
    new MicroclusterAdapter(),
    {
      logger: false,
    },
  );
  app = created;
  await created.init();
  return created;
}

const settings = (): DynamicDaemonArgs => ({
  stateDir: directory,
  version: '2.0.0',
  engine: 'sqlite',
  logger: silentLogger,
});

@Injectable()
class Configuration {
  readonly settings = settings();
}

@Injectable()
class Factory implements DaemonArgsFactory {
  constructor(private readonly configuration: Configuration) {}

  createDaemonArgs(): Promise<DynamicDaemonArgs> {
    return Promise.resolve(this.configuration.settings);
  }
}

@Module({ providers: [Configuration, Factory], exports: [Configuration, Factory] })
class ConfigurationModule {}

describe('MicroclusterModule', () => {
  it.each<[string, () => DynamicModule]>([
    ['forRoot', () => MicroclusterModule.forRoot({ ...settings(), entities: [Note] })],
    [
      'forRootAsync with useFactory',
      () =>
        MicroclusterModule.forRootAsync({
          imports: [ConfigurationModule],
          inject: [Configuration],
          useFactory: (configuration: Configuration) => configuration.settings,
          entities: [Note],
        }),
    ],
    [
      'forRootAsync with a forward reference, a promised module and an optional dependency',
      () =>
        MicroclusterModule.forRootAsync({
          imports: [
            forwardRef(() => ConfigurationModule),
            Promise.resolve({ module: ConfigurationModule }),
          ],
          inject: [{ token: 'absent', optional: true }, Configuration],
          useFactory: (absent: undefined, configuration: Configuration) =>
            absent ?? configuration.settings,
          entities: [Note],
        }),
    ],
    [
      'forRootAsync with useClass',
      () =>
        MicroclusterModule.forRootAsync({
          imports: [ConfigurationModule],
          useClass: Factory,
          entities: [Note],
        }),
    ],
    [
      'forRootAsync with useExisting',
      () =>
        MicroclusterModule.forRootAsync({
          imports: [ConfigurationModule],
          useExisting: Factory,
          entities: [Note],
        }),
    ],
  ])('%s creates an uninitialized daemon', async (_form, module) => {
    const created = await start(module());
    const response = await created.inject('/core/1.0');
    expect(response.json()).toMatchObject({ metadata: { version: '2.0.0', ready: false } });
    expect(created.get<ParsedDaemonArgs>(DAEMON_ARGS)).toMatchObject({ engine: 'sqlite' });
    expect((await created.inject('/core/1.0/ready')).statusCode).toBe(200);
  });

  describe('the option migrations', () => {
    const createNotes: SchemaUpdate = async ({ execute }) => {
      await execute('CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT)');
    };
    const options = { entities: [Note], migrations: [createNotes] };

    it.each<[string, () => DynamicModule]>([
      ['forRoot', () => MicroclusterModule.forRoot({ ...settings(), ...options })],
      ['forRootAsync', () => MicroclusterModule.forRootAsync({ useFactory: settings, ...options })],
    ])('applies its migrations with %s', async (_form, module) => {
      const created = await start(module());
      const payload = { bootstrap: true, name: 'c1', address: await freeAddress() };

      await created.inject({ method: 'POST', url: '/core/control', payload });

      expect((await created.inject('/1.0/notes')).json()).toMatchObject({ metadata: [] });
    });
  });

  it('rejects extensionsSchema instead of starting without the migrations', async () => {
    const old = { entities: [Note], extensionsSchema: [] };
    const message = 'extensionsSchema must be renamed to migrations';

    expect(() => MicroclusterModule.forRoot({ ...settings(), ...old })).toThrow(message);
    await expect(
      start(MicroclusterModule.forRootAsync({ useFactory: settings, ...old })),
    ).rejects.toThrow(message);
  });

  it('injects repositories before the database is open, and responds to queries with 503', async () => {
    const created = await start(MicroclusterModule.forRoot({ ...settings(), entities: [Note] }));
    const response = await created.inject('/1.0/notes');
    expect(response.statusCode).toBe(503);
    expect(response.json()).toMatchObject({
      type: 'error',
      error: 'Database is not yet initialized',
    });
  });

  it('explains when the database is available if a provider factory queries it', async () => {
    const starting = start(
      MicroclusterModule.forRoot({ ...settings(), entities: [Note] }),
      (builder) =>
        builder.overrideProvider(GREETING).useFactory({
          inject: [getDataSourceToken()],
          factory: (database: DataSource) => database.getRepository(Note).count(),
        }),
    );
    await expect(starting).rejects.toThrow(
      /use it in onModuleInit, not in a constructor or a provider factory\) is not open yet/,
    );
  });

  it('passes options and forFeature entities to TypeORM', async () => {
    const typeorm = { autoLoadEntities: true, entityPrefix: 'app_' };
    const created = await start(MicroclusterModule.forRoot({ ...settings(), typeorm }));
    expect(created.get(DataSource).getMetadata(Note).tablePath).toBe('app_notes');
    expect((await created.inject('/1.0/notes')).statusCode).toBe(503);
  });

  it('rejects a second default data source', async () => {
    await expect(start(withSecondDatabase())).rejects.toThrow(
      /^TypeOrmModule.forRoot\(\) opens a second database in addition to the cluster's/,
    );
  });

  it('allows a second default data source if the cluster has no entities', async () => {
    await expect(start(withSecondDatabase(undefined, []))).resolves.toBeDefined();
  });

  it('allows a second data source that has a name', async () => {
    const created = await start(withSecondDatabase('archive'));
    expect(created.get(getDataSourceToken('archive'))).not.toBe(created.get(DataSource));
  });

  it('lets a test override a provider of the application', async () => {
    const module = MicroclusterModule.forRoot({ ...settings(), entities: [Note] });
    const created = await start(module, (builder) => {
      builder.overrideProvider(GREETING).useValue('overridden');
    });
    const response = await created.inject('/1.0/notes/greeting');
    expect(response.json()).toMatchObject({ status_code: 200, metadata: 'overridden' });
  });

  it('lets a test override a provider of the daemon, also for its dependents', async () => {
    const module = MicroclusterModule.forRoot({ ...settings(), entities: [Note] });
    const created = await start(module, (builder) => {
      builder.overrideProvider(EventLoopMonitor).useValue({ delayMs: 60_000, limitMs: 5_000 });
    });
    expect((await created.inject('/core/1.0/livez')).statusCode).toBe(503);
  });

  it('rejects a missing factory and invalid options before anything starts', async () => {
    expect(() => MicroclusterModule.forRootAsync({ entities: [Note] })).toThrow(
      'MicroclusterModule.forRootAsync requires useFactory, useClass or useExisting',
    );
    expect(() => MicroclusterModule.forRoot({ ...settings(), heartbeatIntervalMs: 1 })).toThrow(
      'heartbeatIntervalMs must be at least 100 ms',
    );
    const wrong = MicroclusterModule.forRootAsync({
      useFactory: () => ({ ...settings(), version: '' }),
      entities: [Note],
    });
    await expect(start(wrong)).rejects.toThrow("version must be the application's version");
  });

  it('explains that a factory has returned nothing', async () => {
    const module = MicroclusterModule.forRootAsync({
      useFactory: () => undefined,
      entities: [Note],
    });

    await expect(start(module)).rejects.toThrow('forRootAsync() returned undefined');
  });
});

it('rejects an option of forRootAsync that only its factory can provide', () => {
  const options = { useFactory: () => ({ version: '1' }), backups: { recipients: ['age1'] } };
  expect(() => MicroclusterModule.forRootAsync(options)).toThrow('would ignore the option backups');
});
