/** With `portedFrom`, the literal default of a timestamp is a local time. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { type Entity, Project, table } from './project.fixture.js';

const synced = { type: 'timestamp', default: '2020-01-01 00:00:00' } as const;
const feeds = (columns: Entity['columns'] = {}): Entity[] => [table('feed', columns)];

beforeAll(() => void vi.stubEnv('TZ', 'Europe/Berlin'));
afterAll(() => void vi.unstubAllEnvs());

it('fills the existing rows of a new column with the local time, in an online migration', async () => {
  using project = new Project();
  project.options = { portedFrom: 'postgres' };
  await project.generate(feeds());
  await project.query('INSERT INTO feed DEFAULT VALUES');
  const { migrations } = await project.generate(feeds({ synced }));
  expect(migrations.map(({ kind }) => kind)).toEqual(['expand']);
  expect(await project.query('SELECT synced FROM feed')).toEqual([
    { synced: '2019-12-31 23:00:00.000' },
  ]);
  expect((await project.plan(feeds({ synced }))).differences).toEqual([]);
});

it('keeps a table whose default is in UTC, and can still change it online', async () => {
  using project = new Project(
    `CREATE TABLE "feed" ("id" integer PRIMARY KEY AUTOINCREMENT NOT NULL,
      "synced" datetime(+3) NOT NULL DEFAULT ('2020-01-01 00:00:00.000'))`,
  );
  project.options = { portedFrom: 'postgres' };
  expect((await project.plan(feeds({ synced }))).differences).toEqual([]);
  const created = { type: 'timestamp', createDate: true } as const;
  const { migrations } = await project.generate(feeds({ synced, created }));
  expect(migrations.map(({ kind }) => kind)).toEqual(['expand']);
});
