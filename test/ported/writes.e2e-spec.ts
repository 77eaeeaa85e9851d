/** Runs each write on a real database and with `portedFrom`, and compares the results and the stored rows. */
import { DqliteDataSource, SqliteEngine } from '@microcluster/dqlite';
import { DataSource } from 'typeorm';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  LONG_AGO,
  seedTables,
  WRITE_ENTITIES,
} from '../../libs/dqlite/test/typeorm-contract/ported-writes.fixture.js';
import { DatabaseServer, SERVERS_ARE_INSTALLED } from './servers.fixture.js';
import { COMMON, MYSQL, POSTGRES, type WriteCases } from './writes.fixture.js';

describe.skipIf(!SERVERS_ARE_INSTALLED).each([
  ['postgres', POSTGRES],
  ['mysql', MYSQL],
] as const)('writes ported from %s', (type, cases) => {
  let server: DatabaseServer;
  beforeAll(async () => {
    server = await DatabaseServer.start(type);
  }, 180_000);
  afterAll(() => server?.[Symbol.asyncDispose]());

  it.each(Object.entries({ ...COMMON, ...cases }))('agrees on %s', async (_, write) => {
    const options = { entities: WRITE_ENTITIES, synchronize: true };
    const real = new DataSource({ ...options, type, url: await server.createDatabase() });
    const engine = new SqliteEngine({ file: ':memory:' });
    const ours = new DqliteDataSource({ ...options, engine, portedFrom: type });
    expect(await outcome(ours, write)).toEqual(await outcome(real, write));
  });
});

async function outcome(db: DataSource, write: WriteCases[string]): Promise<unknown> {
  await db.initialize();
  try {
    const tables = await seedTables(db);
    const result = await write(tables).catch(({ name, code, errno, sqlState, driverError }) => ({
      error: [name, code, errno, sqlState, driverError?.code],
    }));
    return comparable({
      result,
      accounts: await tables.accounts.find({ order: { id: 'ASC' }, withDeleted: true }),
      posts: await tables.posts.find({ order: { id: 'ASC' } }),
      tokens: await tables.tokens.find({ order: { name: 'ASC' } }),
      stocks: await tables.stocks.find({ order: { shop: 'ASC', item: 'ASC' } }),
    });
  } finally {
    await db.destroy();
  }
}

/** Replaces current times and random UUIDs, and omits the fields of MySQL's protocol. */
function comparable(value: unknown): unknown {
  if (value instanceof Date) return value > LONG_AGO ? 'a recent Date' : value;
  if (typeof value === 'string') return value.replace(/^[\da-f-]{36}$/, 'a UUID');
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(comparable);
  if ('insertId' in value && 'affectedRows' in value) return [value.insertId, value.affectedRows];
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, comparable(field)]));
}
