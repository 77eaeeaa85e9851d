import * as orm from 'typeorm';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TestApplication } from '../../module/application.fixture.js';
import { silentLogger } from '../../settings/settings.fixture.js';

@orm.Entity('tags')
class Tag {
  @orm.PrimaryColumn('text') name;
}

@orm.Entity('notes')
@orm.TableInheritance({ column: { type: 'text', name: 'kind' } })
class Note {
  @orm.PrimaryGeneratedColumn() id;
  @orm.Column('text') dueDate;
  @orm.VirtualColumn('integer', { query: () => 'SELECT 1' }) computed;
  @orm.Column('integer', { generatedType: 'VIRTUAL', asExpression: 'id * 2' }) doubled;
  @orm.ManyToOne(() => Tag) topic;
  @orm.ManyToMany(() => Tag) @orm.JoinTable({ name: 'note_tags' }) tags;
}

@orm.ChildEntity()
class Task extends Note {
  @orm.Column('text') owner;
}

@orm.ViewEntity('recent', { expression: 'SELECT 1 AS id' })
class Recent {
  @orm.ViewColumn() id;
}

@orm.Entity('core_cluster_members', { synchronize: false })
class MemberName {
  @orm.PrimaryColumn('integer') rowid;
  @orm.Column('text') name;
}

const SCHEMA = [
  'CREATE TABLE tags (id INTEGER PRIMARY KEY NOT NULL, name TEXT NOT NULL)',
  `CREATE TABLE NOTES (ID INTEGER PRIMARY KEY, kind NOT NULL, owner NOT NULL, topicname, doubled AS (id * 2),
    tripled NOT NULL AS (id * 3), optional, filled NOT NULL DEFAULT 0)`,
  'CREATE TABLE note_tags (notesId NOT NULL, tagsName NOT NULL)',
  'CREATE VIEW recent AS SELECT notesId AS id FROM note_tags',
];
const warnings = [];
let application;

beforeAll(async () => {
  application = await TestApplication.start({
    entities: [Tag, Task, Note, Recent, MemberName],
    migrations: SCHEMA.map((statement) => (executor) => executor.execute(statement)),
    logger: { ...silentLogger, warn: (entry) => warnings.push(entry) },
  });
  await application.bootstrap();
});
afterAll(() => application[Symbol.asyncDispose]());

async function problemsAfter(statements: string): Promise<string[]> {
  for (const sql of statements.split(';')) await application.app.get(orm.DataSource).query(sql);
  const { problems } = JSON.parse((await application.get('/core/1.0/doctor')).body).metadata;
  return problems.filter(({ check }) => check === 'schema').map(({ problem }) => problem);
}

it('logs a missing column at startup, and reports it until it exists', async () => {
  const problem = 'The table "notes" lacks the column "dueDate" of the entity Note';
  await expect
    .poll(() => warnings.filter(({ event }) => event === 'entity-mismatch'))
    .toMatchObject([{ problem, advice: expect.stringContaining('npm run migration:generate') }]);
  expect(await problemsAfter('SELECT 1')).toEqual([`${problem} (on c1)`]);
  expect(await problemsAfter('ALTER TABLE notes ADD dueDate')).toEqual([]);
});

it.each([
  ['lacks the table "note_tags"', 'DROP TABLE note_tags', SCHEMA[2]],
  ['lacks the view "recent"', 'DROP VIEW recent', SCHEMA[3]],
  ['lacks the column "owner"', 'ALTER TABLE notes DROP owner', 'ALTER TABLE notes ADD owner'],
  [
    'lacks the column "topicName"',
    'ALTER TABLE notes DROP topicName',
    'ALTER TABLE notes ADD topicName',
  ],
  [
    'Tag cannot be inserted: it lacks the columns "id", "color"',
    'DROP TABLE tags; CREATE TABLE tags (id TEXT PRIMARY KEY NOT NULL, name, color NOT NULL DEFAULT (NULL))',
    `DROP TABLE tags; ${SCHEMA[0]}`,
  ],
])('reports: %s', async (text, damage, repair) => {
  expect(await problemsAfter(damage)).toContainEqual(expect.stringContaining(text));
  expect(await problemsAfter(repair)).not.toContainEqual(expect.stringContaining(text));
});
