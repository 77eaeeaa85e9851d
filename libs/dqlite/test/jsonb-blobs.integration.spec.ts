/** A `jsonb` value reads the same whether we have stored it as text, or TypeORM's SQLite drivers as a blob. */
import { EntitySchema, type Repository } from 'typeorm';
import { beforeAll, describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './typeorm-contract/engines.fixture.js';

interface Account {
  id: number;
  login: string;
  visits: number;
  settings: object;
  extra: unknown;
  removed: Date | null;
}

const SETTINGS = { theme: 'dark' };
const Account = new EntitySchema<Account>({
  name: 'account',
  columns: {
    id: { type: 'int', primary: true, generated: true },
    login: { type: 'text', unique: true },
    visits: { type: 'int' },
    settings: { type: 'jsonb', name: 'user settings', default: {} },
    extra: { type: 'jsonb', virtualProperty: true, select: false, query: () => 'SELECT 1' },
    removed: { type: Date, nullable: true, deleteDate: true },
  },
});

type Accounts = Repository<Account>;
type Call = (accounts: Accounts, entity: Account, source: DqliteDataSource) => Promise<unknown>;

const builder = (accounts: Accounts) => accounts.createQueryBuilder();
const upsert = (accounts: Accounts, entity: Account) =>
  builder(accounts).insert().values(entity).orUpdate(['visits'], ['login']);

const READS: Record<string, Call> = {
  'upsert() and save()': async (accounts, entity) => {
    Reflect.deleteProperty(entity, 'id');
    const { raw, generatedMaps } = await accounts.upsert(entity, ['login']);
    await accounts.save(entity);
    return [raw, generatedMaps, await accounts.find()];
  },
  'an upsert in a batch': (accounts, entity, source) => source.batch([upsert(accounts, entity)]),
  'a stream': async (accounts) => (await builder(accounts).stream()).toArray(),
};

const LISTS = [['settings'], '*', 'visits, "user settings"', '"account"."user settings" AS own'];
const WRITES = {
  upsert,
  'upsert without a key': (accounts: Accounts, entity: Account) =>
    upsert(accounts, Object.assign(entity, { login: () => "lower('ANN')" })),
  update: (accounts: Accounts, entity: Account) =>
    builder(accounts).update().set({ visits: 2 }).whereEntity(entity),
  delete: (accounts: Accounts) => builder(accounts).delete().where({ id: 1 }),
  softDelete: (accounts: Accounts, entity: Account) =>
    builder(accounts).softDelete().whereEntity(entity),
  restore: (accounts: Accounts) => builder(accounts).restore().where({ id: 1 }),
};

describe.each(ENGINES)('JSONB blobs on $name', (engine) => {
  const databases = databasesOn(engine);

  describe.each([undefined, 'postgres'] as const)('with portedFrom %s', (portedFrom) => {
    let source: DqliteDataSource;
    let hasJsonb: boolean;
    beforeAll(async () => {
      source = await databases.open({ entities: [Account], ...(portedFrom && { portedFrom }) });
      const found = await source.query("SELECT 1 FROM pragma_function_list WHERE name = 'jsonb'");
      hasJsonb = found.length > 0;
    });

    /** The result of `call` and its entity, without the times. */
    async function outcome(format: string, call: Call, removed = 'NULL'): Promise<string> {
      await source.query(
        `REPLACE INTO account (id, login, visits, "user settings", removed) VALUES (1, 'ann', 1, ${format}(?), ${removed})`,
        [JSON.stringify(SETTINGS)],
      );
      const entity = { id: 1, login: 'ann', visits: 2 } as Account;
      const result = await call(source.getRepository(Account), entity, source);
      return JSON.stringify([result, entity], (key, value) => (key === 'removed' ? 0 : value));
    }

    /** The outcomes for a blob, if SQLite has that format, and for text. */
    async function outcomes(call: Call, removed?: string): Promise<[string, string]> {
      const text = await outcome('json', call, removed);
      expect(text).toContain('dark');
      // Only `portedFrom` parses the JSON in raw rows.
      expect(portedFrom ? text : '').not.toContain('\\"');
      return [hasJsonb ? await outcome('jsonb', call, removed) : text, text];
    }

    it.each(Object.entries(READS))('reads a blob like text in %s', async (_name, call) => {
      const [blob, text] = await outcomes(call);
      expect(blob).toBe(text);
    });

    it.each(Object.entries(WRITES))('returns a blob like text from %s', async (name, write) => {
      const removed = name === 'restore' ? "'2026-01-31 12:00:00'" : undefined;
      const calls = LISTS.flatMap((list): Call[] => [
        (accounts, entity) => write(accounts, entity).returning(list).execute(),
        (accounts, entity) => source.batch([write(accounts, entity).returning(list)]),
      ]);
      for (const call of calls) {
        const [blob, text] = await outcomes(call, removed);
        expect(blob).toBe(text);
      }
    });
  });
});
