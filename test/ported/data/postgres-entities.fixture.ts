/** Every supported column type of PostgreSQL, and every kind of table and column that TypeORM has. */
import * as orm from 'typeorm';

type Sample = [options: orm.EntitySchemaColumnOptions, ...texts: string[]];
const each = (types: string, ...texts: string[]): Sample[] =>
  types.split(',').map((type) => [{ type: type as orm.ColumnType }, ...texts]);

const TEXTS = ['', 'NULL', '007', ' a "b", \\ {c} \'d\'\r\n😀 é $1 :name '];
const JSON_TEXTS = [
  'null',
  '{"bb": 12345678901234567890123, "a": [1.10, null, "\\"],"]}',
  '"text"',
  '1.5',
];

/** Each of these becomes a column, and an array column. */
export const SAMPLES: Sample[] = [
  ...each('smallint,int2', '-32768', '32767', '0'),
  ...each('int,int4,integer', '-2147483648', '2147483647'),
  ...each('bigint,int8', '-9223372036854775808', '9223372036854775807', '5'),
  ...each('decimal,numeric', '0.000000012', '123456789.012345', '1000000000000000000000000'),
  [{ type: 'numeric', precision: 12, scale: 2, default: 0 }, '10.50', '3.00', '-9999999999.99'],
  ...each('real,float4', '0.1', '3.4028235e38', '1e-45'),
  ...each(
    'float,float8,double precision',
    '0.30000000000000004',
    '1.7976931348623157e308',
    '5e-324',
    '2',
  ),
  ...each('boolean,bool', 't', 'f'),
  ...each('varchar,character varying,text,citext', ...TEXTS),
  ...each('char,character', 'a', ' '),
  [{ type: 'char', length: 4, default: 'x' }, 'ab', 'abcd'],
  ...each('bytea', '\\x', '\\x00ff5c22'),
  ...each('date', '2026-01-31', '1000-01-01', '9999-12-31'),
  ...each('time,time without time zone', '09:30', '23:59:59.999999', '24:00'),
  ...each('timetz,time with time zone', '09:30+05:30', '00:00:00.000001-08'),
  ...each(
    'timestamp,timestamp without time zone',
    '2026-01-31 23:59:59.999999',
    '2026-11-01 01:30',
    '1850-06-01 12:00:00.0001',
  ),
  ...each(
    'timestamptz,timestamp with time zone',
    '2026-11-01 04:00:00.123456Z',
    '2026-11-01 05:00Z',
    '1969-12-31 23:59:59.9995Z',
  ),
  [{ type: 'timestamptz', precision: 0, default: () => 'CURRENT_TIMESTAMP' }, '2026-01-31 12:00Z'],
  ...each('uuid', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'),
  ...each('inet', '10.0.0.1', '10.0.0.1/8', '2001:db8::1'),
  ...each('cidr', '10.0.0.0/8', '10.0.0.1/32'),
  ...each('macaddr', '08:00:2b:01:02:03'),
  ...each('macaddr8', '08:00:2b:01:02:03:04:05'),
  ...each('xml', '<a b="c">d</a>'),
  ...each('json,jsonb', ...JSON_TEXTS),
  [{ type: 'enum', enum: ['low', 'very high'], default: 'low' }, 'very high', 'low'],
  [{ type: 'enum', enum: [1, 10] }, '10'],
  [{ type: 'simple-enum', enum: ['a', 'b'] }, 'b', 'a'],
];

function samples(name: string, overrides: object): orm.EntitySchema {
  const columns = SAMPLES.map(([it], at) => [`c${at}`, { ...it, nullable: true, ...overrides }]);
  return new orm.EntitySchema({
    name,
    columns: { id: { type: 'int', primary: true }, ...Object.fromEntries(columns) },
  });
}

class Address {
  @orm.Column('text', { default: 'Paris' }) city!: string;
}

@orm.Entity()
@orm.Check('"version" > 0')
@orm.Index(['email'], { unique: true, where: 'deleted IS NULL' })
class User {
  @orm.PrimaryGeneratedColumn() id!: number;
  @orm.Column('varchar', { length: 40 }) email!: string;
  @orm.Column('text', { select: false, transformer: { to: (it) => `hash(${it})`, from: () => '' } })
  password!: string;
  @orm.Column({ type: 'boolean', insert: false, update: false, default: false }) isAdmin!: boolean;
  @orm.Column({ type: 'text', generatedType: 'STORED', asExpression: 'upper(email)' })
  loudEmail!: string;
  @orm.VirtualColumn('int', { query: () => 'SELECT 1' }) one!: number;
  @orm.Column(() => Address) address!: Address;
  @orm.Column('simple-array', { default: '' }) roles!: string[];
  @orm.Column('simple-json', { nullable: true }) settings!: object;
  @orm.CreateDateColumn() created!: Date;
  @orm.UpdateDateColumn() updated!: Date;
  @orm.DeleteDateColumn() deleted!: Date;
  @orm.VersionColumn() version!: number;
  // TypeORM rejects a cycle of required relations, but not one of required columns.
  @orm.Column('bigint') teamId!: string;
  @orm.ManyToOne('Team') @orm.JoinColumn({ name: 'team_id' }) team!: object;
  @orm.Column('int') managerId!: number;
  @orm.ManyToOne('User', { onDelete: 'RESTRICT' })
  @orm.JoinColumn({ name: 'manager_id' })
  manager!: object;
  // PostgreSQL's driver shortens the name of this join table.
  @orm.ManyToMany('Category')
  @orm.JoinTable()
  categoriesThatTheUserHasSubscribedToInTheWeeklyNewsletter!: object[];

  @orm.BeforeInsert()
  hashPassword(): void {
    this.password = `hash(${this.password})`;
  }
}

@orm.Entity({ schema: 'sales' })
class Team {
  @orm.PrimaryGeneratedColumn('identity', { type: 'bigint', generatedIdentity: 'ALWAYS' })
  id!: string;
  @orm.OneToOne('User', { nullable: false }) @orm.JoinColumn() owner!: object;
}

@orm.Entity()
@orm.Tree('closure-table')
class Category {
  @orm.PrimaryGeneratedColumn() id!: number;
  @orm.TreeParent() parent!: object;
  @orm.TreeChildren() children!: object[];
}

@orm.Entity()
@orm.TableInheritance({ column: { type: 'varchar', name: 'kind' } })
class Content {
  @orm.PrimaryGeneratedColumn('uuid') id!: string;
}

@orm.ChildEntity()
class Photo extends Content {
  @orm.Column('int') width!: number;
}

@orm.Entity()
class Log {
  @orm.PrimaryGeneratedColumn() id!: number;
  @orm.Column('text', { nullable: true }) text!: string;
}

@orm.ViewEntity({ expression: 'SELECT id FROM app_user WHERE is_admin' })
class Admin {
  @orm.ViewColumn() id!: number;
}

class SnakeCase extends orm.DefaultNamingStrategy {
  override columnName(property: string, custom: string, prefixes: string[]): string {
    return super.columnName(property, custom, prefixes).replaceAll(/[A-Z]/g, '_$&').toLowerCase();
  }
}

const Scalars = samples('scalars', {});
const Arrays = samples('arrays', { array: true, default: undefined });

export const options = {
  entities: [Scalars, Arrays, User, Team, Category, Photo, Content, Log, Admin],
  entityPrefix: 'app_',
  namingStrategy: new SnakeCase(),
};
