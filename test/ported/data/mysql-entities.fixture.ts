/** Every supported column type of MySQL. */
import { EntitySchema, type ColumnType, type EntitySchemaColumnOptions } from 'typeorm';

/** A column, a literal for MySQL, and the text of that value after an export to PostgreSQL. */
type Sample = [options: EntitySchemaColumnOptions, literal: string, exported: string];
const each = (types: string, literal: string, exported = literal): Sample[] =>
  types.split(',').map((type) => [{ type: type as ColumnType }, literal, exported]);

export const SAMPLES: Sample[] = [
  ...each('tinyint,smallint,mediumint,int,integer,decimal', '-128'),
  ...each('bigint', '9223372036854775807'),
  ...each('year', '2026'),
  [{ type: 'int', unsigned: true, default: 0 }, '4294967295', '4294967295'],
  ...(['decimal', 'numeric', 'dec', 'fixed'] as const).map((type): Sample => [
    { type, precision: 8, scale: 2, default: 1 },
    '10.5',
    '10.50',
  ]),
  ...each('float', '0.1'),
  ...each('double,double precision,real', '0.30000000000000004'),
  ...each('bool,boolean', 'true'),
  [{ type: Boolean, default: false }, '1', 'true'],
  ...each('varchar,tinytext,text,mediumtext,longtext', "'é😀\\\\ '", 'é😀\\ '),
  ...each('char,nchar,national char,nvarchar,national varchar', "'é'", 'é'),
  [{ type: 'varchar', charset: 'latin1', collation: 'latin1_bin', default: '' }, "'é'", 'é'],
  ...each('varbinary,tinyblob,blob,mediumblob,longblob', '0x00ff', '\\x00ff'),
  [{ type: 'binary', length: 2 }, '0xff', '\\xff00'],
  ...each('date', "'2026-01-31'", '2026-01-31'),
  ...each('time', "'09:30'", '09:30:00'),
  ...each('datetime', "'2026-01-31 12:00'", '2026-01-31 15:30:00+00'),
  [
    { type: 'datetime', createDate: true },
    "'2026-07-01 12:00:00.123456'",
    '2026-07-01 14:30:00.123456+00',
  ],
  [
    { type: 'timestamp', default: () => 'CURRENT_TIMESTAMP', onUpdate: 'CURRENT_TIMESTAMP' },
    "'2026-01-31 12:00'",
    '2026-01-31 12:00:00',
  ],
  ...each('json', `'{"é": 9007199254740993}'`, '{"é":9007199254740993}'),
  ...each('json,simple-json', "'null'", 'null'),
  ...each('simple-array', "'a,b'", 'a,b'),
  [{ type: 'enum', enum: ['a', 'b'], default: 'a' }, "'b'", 'b'],
  [{ type: 'set', enum: ['a', 'b'], default: ['a'] }, "'b,a'", '{a,b}'],
];

const Item = new EntitySchema<Record<string, unknown>>({
  name: 'item',
  columns: {
    id: { type: 'int', unsigned: true, primary: true, generated: true },
    ...Object.fromEntries(SAMPLES.map(([it], at) => [`c${at}`, { ...it, nullable: true }])),
    total: {
      type: 'int',
      nullable: true,
      generatedType: 'VIRTUAL',
      asExpression: 'ifnull(`c0`, 0) + 1',
    },
  },
  relations: {
    parent: { type: 'many-to-one', target: 'item', onDelete: 'CASCADE' },
    tags: { type: 'many-to-many', target: 'tag', joinTable: true, eager: true },
  },
});

const Tag = new EntitySchema({
  name: 'tag',
  columns: {
    id: { type: 'uuid', primary: true, generated: 'uuid' },
    name: { type: String, unique: true },
  },
});

export const options = { entities: [Item, Tag] };
