/** The search, filters, order, export and row actions of each form of `list()`, and columns with `select: false`. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { MicroclusterModule } from '@microcluster/nest';
import { inject, Test } from '@microcluster/testing';
import { EntitySchema, Not } from 'typeorm';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { DataRoutes } from '../data/data.routes.js';
import { ConsoleAction, ConsolePage } from './decorators.js';
import { PagesModule } from './pages.module.js';

const COUNT = 8_100;
const Site = new EntitySchema({
  name: 'sites',
  columns: {
    id: { type: 'integer', primary: true },
    signingKey: { type: 'text', name: 'signing_key', select: false },
  },
});
const Client = new EntitySchema({
  name: 'clients',
  columns: { id: { type: 'integer', primary: true }, public_token: { type: 'text' } },
});
const Device = new EntitySchema({
  name: 'devices',
  columns: {
    id: { type: 'integer', primary: true },
    name: { type: 'text' },
    online: { type: 'boolean' },
    size: { type: 'integer' },
    seenAt: { type: 'datetime', name: 'seen_at' },
    token: { type: 'text', select: false },
    settings: { type: 'simple-json', nullable: true },
    price: {
      type: 'integer',
      nullable: true,
      transformer: { to: (it) => it * 100, from: (it) => it / 100 },
    },
  },
  relations: {
    site: { type: 'many-to-one', target: 'sites' },
    client: { type: 'many-to-one', target: 'clients' },
  },
});
const SCHEMA = [
  'CREATE TABLE clients (id INTEGER PRIMARY KEY, public_token TEXT)',
  `INSERT INTO clients VALUES (1, 'public')`,
  `CREATE TABLE sites (id INTEGER PRIMARY KEY, twice AS (id * 2), signing_key TEXT, start AS (substr(signing_key, 1, 6)),
     thrice AS (id * 3 + length('signing_key)') - 12) STORED, upper_start AS (upper(start)) STORED)`,
  `INSERT INTO sites VALUES (1, 'secret-key')`,
  'CREATE INDEX by_key ON sites (signing_key)',
  'CREATE VIEW renamed AS SELECT id, signing_key AS other FROM sites',
  'CREATE INDEX by_lower_key ON sites (lower(signing_key))',
  'CREATE VIEW lowered AS SELECT lower(signing_key) AS other FROM sites ORDER BY 1',
  'CREATE INDEX by_start ON sites (start)',
  'CREATE VIEW starts AS SELECT start FROM sites ORDER BY 1',
  'CREATE INDEX by_parity ON sites (id % 2)',
  'CREATE VIEW parities AS SELECT id % 2 AS parity FROM sites ORDER BY 1',
  'CREATE VIEW only_keys AS SELECT signing_key FROM renamed, sites',
  `CREATE TABLE devices (id INTEGER PRIMARY KEY, name TEXT, online BOOLEAN, size INTEGER, seen_at DATETIME, token TEXT,
     siteId INTEGER, clientId INTEGER DEFAULT 1, settings TEXT DEFAULT '{"token":"public"}', price INTEGER)`,
];
const FILL = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${COUNT})
  INSERT INTO devices (id, name, online, size, seen_at, token, siteId) SELECT i, iif(i = 7, 'Zürich', 'device-' || i), i = 9, iif(i = 11, 1536, 0),
    strftime('%Y-%m-%d %H:%M:%f', '2030-01-01', i || ' minutes'), 'secret-' || i, 1 FROM n`;
const COLUMNS = {
  id: { type: 'number' },
  name: { sortable: true, filterable: true },
  online: {},
  size: { type: 'bytes' },
  seenAt: {},
};

let list;
let details;

class Page {
  list(query) {
    return list(query);
  }

  details() {
    return details;
  }

  @ConsoleAction('Revoke')
  revoke({ row }) {
    return `Revoked ${row.name}`;
  }
}
@ConsolePage('Named', { columns: COLUMNS })
class NamedPage extends Page {}
@ConsolePage('Plain')
class PlainPage extends Page {}
@ConsolePage('Tokens', { columns: ['id', 'token', 'settings.token'] })
class TokensPage extends Page {}

describe.each([undefined, 'postgres'])('with portedFrom: %s', (portedFrom) => {
  let app;
  let database;
  let repository;

  beforeAll(async () => {
    const createTables = async (sql) => {
      for (const statement of SCHEMA) await sql.execute(statement);
    };
    const root = MicroclusterModule.forRoot({
      stateDir: 'unused',
      version: '1.0.0',
      entities: [Site, Client, Device],
      migrations: [createTables],
      typeorm: portedFrom ? { portedFrom } : {},
    });
    const module = await Test.createTestingModule(
      { imports: [root, PagesModule], providers: [NamedPage, PlainPage, TokensPage, DataRoutes] },
      { bootstrap: true },
    ).compile();
    app = await module.createNestApplication({ logger: false }).init();
    database = app.get(DqliteDataSource);
    repository = database.getRepository(Device);
  });
  afterAll(() => app.close());
  beforeEach(async () => {
    details = undefined;
    await database.query('DELETE FROM devices');
    await database.query(FILL);
  });

  const send = (path, payload?) =>
    inject(app, {
      url: `/core/features/console/${path}`,
      actor: { scopes: ['admin'] },
      ...(payload && { method: 'POST', payload }),
    });
  const get = async (path, payload?) => {
    const { metadata, error } = (await send(path, payload)).json();
    return error || metadata;
  };
  const keys = async (query) => (await get(`pages/named?${query}`)).rows.map(({ key }) => key);
  const exported = async (path) => (await send(`${path}&format=json`)).json();
  const revoke = (key) => get('pages/named/actions/revoke', { key });

  const FORMS = {
    'a repository': () => ({ repository }),
    'an array': () => repository.find({ order: { id: 'ASC' } }),
  };

  it.each(portedFrom ? ['a repository'] : Object.keys(FORMS))(
    'searches what %s shows, and filters, sorts and exports it',
    async (form) => {
      const rows = await FORMS[form]();
      list = () => rows;

      expect(await keys('search=8,005')).toEqual(['8005']);
      expect(await keys('search=yes')).toEqual(['9']);
      expect(await keys('search=1.5 KiB')).toEqual(['11']);
      expect(await keys('search=Z%C3%9CRICH')).toEqual(['7']);
      expect(await keys('search=secret')).toEqual([]);
      expect(await keys('min.id=9&max.seenAt=2030-01-01T00:11&is.online=No')).toEqual(['10', '11']);
      expect((await keys('sort=name&order=desc'))[0]).toBe('7');
      expect(await get('pages/named?sort=seenAt&order=desc&offset=8099')).toMatchObject({
        rows: [{ cells: [1, 'device-1', false, 0, '2030-01-01T00:01:00.000Z'] }],
        total: COUNT,
      });
      expect(await get('pages/named?min.token=s')).toContain('There is no column "token"');

      const all = await exported('pages/named/export?sort=id&order=desc&min.id=2&offset=50');
      expect(all.map(({ id }) => id)).toEqual(
        Array.from({ length: COUNT - 1 }, (_, at) => COUNT - at),
      );
      expect(Object.keys(all[0])).toEqual(Object.keys(COLUMNS));
    },
  );

  it("applies a repository's condition to the table, the export and the actions", async () => {
    const where = [{ id: 1 }, { id: 9 }, { name: 'Zürich', online: Not(true) }];
    list = () => ({ repository, where, order: { seenAt: 'DESC' } });

    expect(await get('pages/named')).toMatchObject({ total: 3 });
    expect(await keys('search=device')).toEqual(['9', '1']);
    expect(await exported('pages/named/export?')).toHaveLength(3);
    expect(await revoke('7')).toEqual({ message: 'Revoked Zürich' });
    expect(await revoke('8')).toBe('"8" no longer exists');

    list = () => ({ repository, where: [] });
    expect(await keys('')).toEqual([]);
    expect(await revoke('7')).toBe('"7" no longer exists');

    list = () => ({ repository, where: { site: [] } });
    expect(await keys('')).toEqual([]);
    list = () => ({ repository, where: [{ site: [] }, { id: 9, site: [{ id: 1 }] }] });
    expect(await keys('')).toEqual(['9']);
  });

  it("shows a repository's relations and JSON, and does not filter transformed values", async () => {
    list = () => ({ repository, where: { id: 1 }, relations: { site: true, client: true } });

    expect(await exported('pages/plain/export?')).toMatchObject([
      { settings: { token: 'public' }, site: { id: 1 }, client: { public_token: 'public' } },
    ]);
    expect(await get('pages/plain?min.price=1')).toContain('There is no column "price"');
  });

  it('shows a column with select: false only on a page that names it', async () => {
    const withSite = (rows) => rows.map((row) => ({ ...row, site: { signingKey: 'secret' } }));
    const tokenWithAlias = (alias) =>
      repository
        .createQueryBuilder(alias)
        .select([`${alias}.id AS id`, `${alias}.name AS name`, `${alias}.token`])
        .limit(1)
        .getRawMany();
    for (const rows of [
      { repository, relations: { site: true } },
      await database.query('SELECT devices.*, signing_key FROM devices, sites LIMIT 1'),
      (await repository.createQueryBuilder('d').addSelect('d.token').limit(1).getRawMany()).map(
        (row) => ({ ...row, id: 1 }),
      ),
      await tokenWithAlias('public'),
      await tokenWithAlias('has'),
      [
        {
          id: 1,
          name: 'device-1',
          settings: await database.query('SELECT token FROM devices LIMIT 1'),
        },
      ],
      [
        {
          id: 1,
          name: 'device-1',
          d_token: 'secret',
          owner_token: 'secret',
          Device__site_SIGNING_KEY: 'secret',
          size: { token: 'secret' },
        },
      ],
      withSite(await repository.createQueryBuilder('d').addSelect('d.token').limit(1).getMany()),
    ]) {
      list = () => rows;
      for (const path of ['plain', 'plain/details?key=1', 'plain/export?format=csv&max.id=1']) {
        const { body } = await send(`pages/${path}`);
        expect(body).toContain('device-1');
        expect(body).not.toContain('secret');
      }
    }

    list = () => [{ id: 1, has_token: true }];
    expect(await exported('pages/plain/export?')).toEqual(list());

    list = () => ({ repository: database.getRepository(Client) });
    expect(await exported('pages/plain/export?')).toEqual([{ id: 1, public_token: 'public' }]);
    expect((await get('pages/plain/details?key=1')).cells).toEqual([1, 'public']);

    list = () => ({ repository });
    expect((await get('pages/tokens')).rows[0].cells).toEqual([1, 'secret-1', 'public']);
    details = { settings: { token: 'detail' } };
    expect((await get('pages/tokens/details?key=1')).cells).toContain('detail');
  });

  it("does not replace a row's value with a hidden property of its details", async () => {
    list = () => ({ repository: database.getRepository(Client) });
    details = { public_token: 'secret' };

    expect((await get('pages/plain/details?key=1')).cells).toEqual([1, 'public']);
  });

  it("does not replace a row's value with a getter that its details inherit", async () => {
    list = () => ({ repository });
    details = new (class {
      get name() {
        return 'partly loaded';
      }
    })();

    expect((await get('pages/named/details?key=1')).cells).toContain('device-1');
  });

  it('hides such a column on the page Data, also in views and generated columns', async () => {
    expect(await get('tables/rows?table=sites')).toMatchObject({
      columns: ['id', 'twice', 'thrice'],
      hidden: ['signing_key', 'start', 'upper_start'],
    });
    expect(await get('tables/rows?table=renamed')).toMatchObject({ hidden: ['other'] });
    expect(await get('tables/rows?table=only_keys')).toContain('select: false');
    expect(await get('tables/rows?table=lowered')).toContain('select: false');
    expect(await get('tables/rows?table=starts')).toContain('select: false');
    expect(await get('tables/rows?table=parities')).toMatchObject({ columns: ['parity'] });
    expect(await get('tables/rows?table=sites&search=secret')).toMatchObject({ total: 0 });
    expect(await get('tables/rows?table=sites&sort=signing_key')).toContain('no column');
    expect(await get('tables/row?table=sites')).toMatchObject({ values: { length: 3 } });
    expect(await exported('tables/export?table=sites')).toEqual([{ id: 1, twice: 2, thrice: 3 }]);
  });

  if (portedFrom) return;

  describe('a page that pages in its own query', () => {
    const page = async ({ offset, limit }) => ({
      rows: await database.query(
        'SELECT id, name FROM devices ORDER BY seen_at DESC LIMIT ? OFFSET ?',
        [limit, offset],
      ),
      total: await repository.count(),
    });

    it('finds the row of an action on any page, and is told its key', async () => {
      const asked = [];
      list = (query) => {
        asked.push(query.key);
        return page(query);
      };

      expect(await revoke('7')).toEqual({ message: 'Revoked Zürich' });
      expect(new Set(asked)).toEqual(new Set(['7']));
      expect(await revoke('0')).toBe('"0" no longer exists');
    });

    it('gets only the sorts and filters that its columns declare', async () => {
      const calls = [];
      list = ({ sort, filters }) => {
        calls.push({ sort, filters });
        return { rows: [], total: 0 };
      };

      await get('pages/named?sort=name&is.name=a');
      expect(await get('pages/named?sort=id&is.size=1')).toContain('There is no column');

      expect(calls).toEqual([
        {
          sort: { column: 'name', order: 'asc' },
          filters: [{ column: 'name', operator: 'is', value: 'a' }],
        },
        { sort: undefined, filters: [] },
      ]);
    });

    it('exports pages that have numbers and a size limit, and fails if rows are missing', async () => {
      const byNumber = ({ offset, limit }) => {
        const size = Math.min(limit, 3_000);
        return page({ offset: Math.floor(offset / limit) * size, limit: size });
      };
      list = byNumber;
      expect(await exported('pages/named/export?')).toHaveLength(COUNT);

      list = async () => ({ ...(await page({ offset: 0, limit: 60 })), total: 100 });
      expect(await get('pages/named/export?format=csv')).toContain('only 60 of 100 rows');
      expect(await revoke('0')).toBe('"0" no longer exists');
    });

    it('looks for the row of an action with the filters that the user has set', async () => {
      list = ({ filters }) => ({ rows: [{ id: 3, name: filters[0]?.value ?? 'first' }], total: 2 });

      expect(await get('pages/named/actions/revoke?is.name=second', { key: '3' })).toEqual({
        message: 'Revoked second',
      });
    });

    it('exports every remaining row while others are replaced', async () => {
      let isReplaced = false;
      list = async (query) => {
        if (query.offset > 0 && !isReplaced) {
          isReplaced = true;
          await database.query(
            `UPDATE devices SET id = -id, seen_at = '2020-01-01' WHERE id > 8090`,
          );
        }
        return page(query);
      };

      const ids = (await exported('pages/named/export?')).map(({ id }) => id);

      expect(ids.filter((id) => id > 0)).toHaveLength(COUNT);
    });

    it.each([
      ['move to the front', `UPDATE devices SET seen_at = '2040-01-01' WHERE id <= 60`],
      ['are deleted', 'DELETE FROM devices WHERE id > 8000'],
    ])('exports each row once while rows %s', async (_, change) => {
      list = async (query) => {
        if (query.offset > 0) await database.query(change);
        return page(query);
      };

      const ids = (await exported('pages/named/export?')).map(({ id }) => id);

      expect([ids.length, new Set(ids).size]).toEqual([COUNT, COUNT]);
    });
  });
});
