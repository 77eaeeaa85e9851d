/** Migrates through random series of entities. TypeORM's schema builder is the oracle. */
import * as fc from 'fast-check';
import type { EntitySchemaColumnOptions } from 'typeorm';
import { expect, it } from 'vitest';
import { Project, table, view, type Entity } from './project.fixture.js';

const COLUMNS: EntitySchemaColumnOptions[] = [
  { type: 'text', nullable: true },
  { type: 'text', default: '`${a}`, (\\)' },
  { type: String, length: 20, default: '', collation: 'NOCASE' },
  { type: 'decimal', precision: 5, scale: 2, default: -1.5 },
  { type: Boolean, default: true },
  { type: 'bigint', default: () => '1 + 1' },
  { type: 'date', nullable: true },
  { type: Date, createDate: true },
  { type: 'timestamptz', default: () => 'now()' },
  { type: 'uuid', default: () => 'gen_random_uuid()' },
  { type: 'simple-json', nullable: true },
  { type: 'text', array: true, nullable: true },
  {
    type: 'integer',
    nullable: true,
    insert: false,
    asExpression: 'id * 2',
    generatedType: 'VIRTUAL',
  },
  {
    type: 'integer',
    nullable: true,
    insert: false,
    asExpression: 'id * 3',
    generatedType: 'STORED',
  },
];

/** The variants of each part of the entities. Any part can also be absent. */
const PARTS = {
  a: COLUMNS,
  'b c': COLUMNS,
  code: [
    { type: 'text', nullable: true },
    { type: 'text', nullable: true, unique: true },
  ],
  state: [
    { type: 'simple-enum', enum: ['a', 'b'], default: 'a' },
    { type: 'simple-enum', enum: ['a'], nullable: true },
    { type: 'enum', enum: ['a', "b's"], default: 'a' },
    { type: String, default: 'a' },
  ],
  user: [
    { type: 'many-to-one', target: 'users' },
    {
      type: 'many-to-one',
      target: 'users',
      onDelete: 'CASCADE',
      joinColumn: { foreignKeyConstraintName: 'owner' },
    },
    { type: 'many-to-one', target: 'notes', onDelete: 'SET NULL' },
    { type: 'one-to-one', target: 'users', joinColumn: true },
    { type: 'many-to-many', target: 'users', joinTable: true },
  ],
  index: [{}, { unique: true }, { name: 'named' }, { name: 'named', where: 'id > 1' }],
  unique: [{}, { name: 'pair' }],
  check: [{ expression: 'id > 0' }, { name: 'positive', expression: 'id >= 0' }],
  view: ['SELECT id FROM notes', 'SELECT id, "text" FROM notes'],
};
type Release = { [Part in keyof typeof PARTS]?: (typeof PARTS)[Part][number] };

const edit = fc.oneof(
  ...Object.entries(PARTS).map(([part, variants]) =>
    fc.record({
      [part]: fc.option(fc.constantFrom<unknown>(...variants), { nil: undefined, freq: 3 }),
    }),
  ),
);
const history = fc.array(fc.array(edit, { minLength: 1, maxLength: 4 }), {
  minLength: 8,
  maxLength: 8,
});

function entitiesOf({ user, index, unique, check, view: query, ...rest }: Release): Entity[] {
  const present = Object.fromEntries(Object.entries(rest).filter(([, column]) => column));
  const columns = ['text', rest.a ? 'a' : 'id'];
  return [
    table('users'),
    table(
      'notes',
      { text: { type: 'text' }, ...present },
      {
        relations: user ? { user } : {},
        indices: index ? [{ ...index, columns }] : [],
        uniques: unique ? [{ ...unique, columns }] : [],
        checks: check ? [check] : [],
      },
    ),
    ...(query ? [view('listing', query)] : []),
  ];
}

async function migrateThrough(edits: Release[][]): Promise<void> {
  using project = new Project();
  let release: Release = {};
  await project.generate(entitiesOf(release));
  const rows: { id: number; text: string }[] = [];
  const write = (entities: Entity[], count?: number): Promise<void> =>
    project.run(
      entities,
      async ({ manager }) => {
        const text = `row ${rows.length}`;
        await manager.insert('notes', { text });
        rows.push({ id: rows.length + 1, text });
        // Raw, because a column whose type has changed keeps values of its former type.
        const found = await manager.createQueryBuilder('notes', 'n').orderBy('n.id').getRawMany();
        expect(found.map((row) => ({ id: row.n_id, text: row.n_text }))).toEqual(rows);
      },
      count,
    );

  for (const changes of edits) {
    const before = entitiesOf(release);
    await write(before);
    release = Object.assign({}, release, ...changes);
    const after = entitiesOf(release);
    const [request] = await project.acceptingDrops(after);

    // The types change at random, so their values would not pass.
    const kind = (await project.generate(after, request, 'verifyValues')).migrations.at(-1)?.kind;

    for (const entities of kind === 'unmarked' ? [after] : [before, after]) {
      await write(entities, kind === 'contract' ? -1 : undefined);
    }
    expect(await project.typeormDifference(after)).toEqual([]);
    expect(await project.plan(after)).toMatchObject({
      differences: [],
      problems: [],
      falseClaims: [],
    });
  }
}

it('reaches the declared schema with all rows, and both releases work during an online upgrade', async () => {
  const numRuns = 10 * Number(process.env['FUZZ_RUNS'] ?? 1);
  await fc.assert(fc.property(history, migrateThrough), { numRuns, endOnFailure: true });
});
