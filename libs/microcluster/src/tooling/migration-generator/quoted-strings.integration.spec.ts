/** A released migration has changed `"a"` to `'a'`, so an older database has another spelling than a new one. */
import { DqliteDataSource, SqliteEngine } from '@microcluster/dqlite';
import { expect, it, onTestFinished } from 'vitest';
import { applyMigrations } from '../../database/migrations/apply/migrations.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import type { ExternalUpdate } from '../../settings/schema-update.js';
import { type Entity, Project, sql, table } from './project.fixture.js';

/** Some strings are also the names of a table, a type or a keyword. */
const schema = (quote: string): string[] =>
  [
    `CREATE TABLE "user" ("id" integer PRIMARY KEY AUTOINCREMENT NOT NULL,
      "role" varchar CHECK ("role" IN (<user>, <Admin>)) NOT NULL DEFAULT <user>, "name" text NOT NULL,
      "label" text AS ("name" || <text>), CONSTRAINT "named" CHECK ("name" <> <null>))`,
    `CREATE UNIQUE INDEX "admins" ON "user" ("name") WHERE "role" = <Admin>`,
    `CREATE TRIGGER "kept" BEFORE DELETE ON "user" WHEN old."role" = <Admin> BEGIN SELECT RAISE(IGNORE); END`,
  ].map((it) => it.replaceAll(/<(\w+)>/g, `${quote}$1${quote}`));

const users = (roles: string[]): Entity[] => [
  table(
    'user',
    {
      role: { type: 'simple-enum', enum: roles, default: 'user' },
      name: { type: 'text', nullable: true },
      label: {
        type: 'text',
        nullable: true,
        asExpression: `"name" || 'text'`,
        generatedType: 'VIRTUAL',
      },
    },
    {
      checks: [{ name: 'named', expression: `"name" <> 'null'` }],
      indices: [{ name: 'admins', columns: ['name'], unique: true, where: `"role" = 'Admin'` }],
    },
  ),
];

it.each([[['user', 'Admin']], [['user', 'Admin', 'guest']]])(
  'a database with double-quoted strings accepts a generated expand that rebuilds their table (%j)',
  async (roles) => {
    using project = new Project(...schema("'"));
    const { migrations } = await project.generate(users(roles));
    expect(migrations.map(({ kind }) => kind)).toEqual(['expand']);

    const engine = new SqliteEngine({ file: ':memory:' });
    const source = await new DqliteDataSource({ engine, entities: [] }).initialize();
    onTestFinished(() => source.destroy());
    const migrate = (external: ExternalUpdate[]) =>
      sessionsOf(source)((session) => applyMigrations(session, { external, enforceClaims: true }));
    // The pragma lets the engine store such strings, as release 0.6 does.
    await migrate([
      sql('PRAGMA writable_schema = ON', ...schema('"'), 'PRAGMA writable_schema = OFF'),
    ]);
    await source.query(`INSERT INTO user (name) VALUES ('a')`);

    await migrate(project.migrations);
    await source.query(`INSERT INTO user (role) VALUES (?)`, roles.slice(-1));
    expect(await source.query('SELECT label FROM user')).toEqual([
      { label: 'atext' },
      { label: null },
    ]);
  },
);
