/** The databases that the contract suite runs on. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { startCluster } from '../../src/client/node.fixture.js';
import { DqliteEngine } from '../../src/engine/dqlite-engine.js';
import { DqliteDataSource } from '../../src/typeorm/data-source.js';
import type { DqliteDataSourceOptions } from '../../src/typeorm/data-source-options.js';
import type { SqlEngine } from '../../src/engine/engine.js';
import { SqliteEngine } from '../../src/engine/sqlite/sqlite-engine.js';

export interface EngineOptions {
  readonly poolSize?: number;
  readonly deadlineMs?: number;
}

/** A running database server, or a directory for database files. */
export interface TestServer {
  /** Creates an unopened engine on the database `name`. */
  engine(name: string, options?: EngineOptions): SqlEngine;
  stop(): Promise<void>;
}

export interface EngineCase {
  readonly name: 'dqlite' | 'sqlite';
  start(): Promise<TestServer>;
}

const sqlite: EngineCase = {
  name: 'sqlite',
  async start() {
    const directory = await mkdtemp(join(tmpdir(), 'microcluster-contract-'));
    return {
      engine: (name, options = {}) =>
        new SqliteEngine({ file: join(directory, `${name}.sqlite`), ...options }),
      stop: () => rm(directory, { recursive: true, force: true }),
    };
  },
};

const dqlite: EngineCase = {
  name: 'dqlite',
  async start() {
    const cluster = await startCluster(1);
    return {
      engine: (name, options = {}) =>
        new DqliteEngine({ client: cluster.client({ database: name, ...options }) }),
      stop: async () => cluster[Symbol.asyncDispose](),
    };
  },
};

/** The engines that every file of the suite runs on. */
export const ENGINES: readonly EngineCase[] = [sqlite, dqlite];

/** Provides fresh databases on one server, which runs for the duration of the enclosing `describe`. */
export function databasesOn(engine: EngineCase): TestDatabases {
  const databases = new TestDatabases(engine);
  beforeAll(() => databases.start());
  afterAll(() => databases.stop());
  return databases;
}

class TestDatabases {
  private readonly opened: DqliteDataSource[] = [];
  private started: TestServer | undefined;
  private count = 0;

  constructor(private readonly on: EngineCase) {}

  async start(): Promise<void> {
    this.started = await this.on.start();
  }

  /** The name of an unused database. */
  fresh(): string {
    this.count += 1;
    return `test-${this.count}`;
  }

  engine(name: string, options?: EngineOptions): SqlEngine {
    if (this.started === undefined) throw new Error('The test server has not been started');
    return this.started.engine(name, options);
  }

  /** Returns an initialized data source, on a fresh database unless `database` is set. */
  async open(
    options: Omit<DqliteDataSourceOptions, 'engine'> & EngineOptions & { database?: string },
  ): Promise<DqliteDataSource> {
    const { database = this.fresh(), poolSize, deadlineMs, ...rest } = options;
    const engine = this.engine(database, {
      ...(poolSize !== undefined && { poolSize }),
      ...(deadlineMs !== undefined && { deadlineMs }),
    });
    const dataSource = new DqliteDataSource({
      synchronize: true,
      sharedCommit: true,
      ...rest,
      engine,
    });
    await dataSource.initialize();
    this.opened.push(dataSource);
    return dataSource;
  }

  async stop(): Promise<void> {
    await Promise.all(this.opened.map((it) => (it.isInitialized ? it.destroy() : undefined)));
    await this.started?.stop();
  }
}
