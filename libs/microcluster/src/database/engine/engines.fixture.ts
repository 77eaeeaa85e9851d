/** Test support: data sources on both engines. The dqlite engine runs a real node in its supervised process. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  dialTcp,
  DqliteApp,
  DqliteDataSource,
  DqliteEngine,
  DqliteProcess,
  SqliteEngine,
  type SqlEngine,
} from '@microcluster/dqlite';
import { freeAddress } from '@microcluster/dqlite/free-address';

/** An open data source and its engine. */
export interface OpenDatabase {
  readonly dataSource: DqliteDataSource;
  readonly engine: SqlEngine;
  close(): Promise<void>;
}

/** Opens an empty database on one engine. */
export interface EngineCase {
  readonly name: 'dqlite' | 'sqlite';
  open(): Promise<OpenDatabase>;
}

const sqlite: EngineCase = {
  name: 'sqlite',
  open: () => openOn(new SqliteEngine({ file: ':memory:' }), async () => undefined),
};

const dqlite: EngineCase = {
  name: 'dqlite',
  async open() {
    const directory = await mkdtemp(path.join(tmpdir(), 'core-database-'));
    const app = await DqliteApp.open({
      directory,
      address: await freeAddress(),
      host: new DqliteProcess(),
      dial: (address, signal) => dialTcp(address, signal),
    });
    await app.ready(AbortSignal.timeout(60_000));
    const client = app.client('db.bin');
    return openOn(new DqliteEngine({ client }), async () => {
      await app.close();
      await rm(directory, { recursive: true });
    });
  },
};

export const ENGINES: readonly EngineCase[] = [sqlite, dqlite];

async function openOn(engine: SqlEngine, stop: () => Promise<void>): Promise<OpenDatabase> {
  const dataSource = new DqliteDataSource({ engine, entities: [] });
  await dataSource.initialize();
  return {
    dataSource,
    engine,
    async close() {
      await dataSource.destroy();
      await stop();
    },
  };
}
