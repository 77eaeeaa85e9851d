/** Compares a table of the source with the cluster's table and its entity, without I/O. */
import { Table, type TableColumn } from 'typeorm';
import { mentions, named } from '../migration-generator/schema-model.js';
import { quoteText } from '../../database/sql/sql-literals.js';
import type {
  CatalogColumn,
  CatalogKey,
  CatalogTable,
  ServerColumn,
  ServerTable,
} from './catalog.js';
import { findOnServer, type EntityTable } from './entity-tables.js';

/** The types that MariaDB has in place of those that TypeORM declares for MySQL. */
const MARIADB_TYPES: Readonly<Record<string, string>> = { json: 'longtext', 'varchar(36)': 'uuid' };

/**
 * Types and defaults are compared with what the entity would declare on the source, because SQLite's declarations
 * omit details.
 *
 * @param definition the SQL of the cluster's table and its triggers
 */
export function schemaDifferences(
  { name, columns, remote }: EntityTable,
  source: ServerTable,
  cluster: CatalogTable,
  definition: string,
): string[] {
  const { driver } = remote.dataSource;
  const declared = Table.create(remote, driver).columns;
  const lines: string[] = [];
  const copied = columns.map((it) => findOnServer(source.columns, it.databaseName));
  for (const column of source.columns.filter((it) => !copied.includes(it))) {
    lines.push(`${name}.${column.name}: not in the entity, so its values are not copied`);
  }
  for (const ours of cluster.columns) {
    const theirs = findOnServer(source.columns, ours.name);
    const wanted = named(declared, ours.name);
    const found = theirs
      ? columnDifferences(theirs, ours, wanted, wanted && driver.createFullType(wanted))
      : [`not in the source${ours.isComputed ? '' : `, so it gets ${ours.default ?? 'NULL'}`}`];
    lines.push(...found.map((text) => `${name}.${ours.name}: ${text}`));
  }
  const rules = source.rules.filter((rule) => !mentions(definition, rule.name));
  const lost = [...keysOnlyIn(source, cluster), ...rules.map((it) => `${it.kind} ${it.name}`)];
  return [
    ...lines,
    ...lost.map((text) => `${name}: ${text} is only in the source`),
    ...keysOnlyIn(cluster, source).map((text) => `${name}: ${text} is only in the cluster`),
  ];
}

function columnDifferences(
  theirs: ServerColumn,
  ours: CatalogColumn,
  wanted: TableColumn | undefined,
  fullType: string = '',
): string[] {
  const lines: string[] = [];
  const compare = (source: string, cluster: string, normalize = (it: string) => it): void => {
    if (normalize(source) === normalize(cluster)) return;
    lines.push(`${source} in the source, ${cluster} in the cluster`);
  };
  compare(nullability(theirs), nullability(ours));
  if (wanted === undefined) return lines;
  lines.push(...caseDifference(theirs, ours, wanted));
  const { type, enum: members, isArray, unsigned, generationStrategy } = wanted;
  if (type !== 'enum' && type !== 'set') {
    const declared = `${fullType.toLowerCase()}${unsigned ? ' unsigned' : ''}`;
    if (MARIADB_TYPES[declared] !== theirs.type) compare(theirs.type, declared, normalizeType);
  } else if (members !== undefined) {
    compare(theirs.type, `${type}(${members.map(quoteText).join(',')})${isArray ? '[]' : ''}`);
  }
  // TypeORM generates a UUID itself if the database does not.
  if (generationStrategy === 'uuid') return lines;
  const ownDefault: unknown = ours.default && (wanted.default ?? ours.default);
  compare(
    describeDefault(theirs, theirs.counter !== null, theirs.default),
    describeDefault(ours, wanted.isGenerated, ownDefault),
    normalizeDefault,
  );
  return lines;
}

/** An entity can inherit its collation from the database, so the cluster's own column is compared. */
function caseDifference(theirs: ServerColumn, ours: CatalogColumn, wanted: TableColumn): string[] {
  const { collation } = theirs;
  // The members of these types have one spelling, and arrays and JSON are not compared as text.
  const isText = !/^(?:enum|set|json)/.test(wanted.type) && !wanted.isArray;
  if (!isText || collation === null || collation.ignoresCase === ours.collation?.ignoresCase)
    return [];
  const [source, cluster] = collation.ignoresCase
    ? ['insensitive', 'sensitive']
    : ['sensitive', 'insensitive'];
  return [
    `case-${source} (${collation.name}) in the source, case-${cluster} in the cluster; set the column's option "collation"`,
  ];
}

function nullability({ isNullable }: CatalogColumn): string {
  return isNullable ? 'nullable' : 'NOT NULL';
}

function describeDefault(column: CatalogColumn, hasCounter: boolean, sql: unknown): string {
  if (column.isComputed) return 'a generated column';
  if (hasCounter) return 'auto-increment';
  return /^null(?:::|$)/i.test(String(sql)) ? 'no default' : `default ${String(sql) || "''"}`;
}

/** Removes modifiers that have their default value, and MySQL's display widths. */
function normalizeType(type: string): string {
  return type
    .replace(/ without time zone| zerofill/, '')
    .replace(/ array$/, '[]')
    .replace(',0)', ')')
    .replace(/(?<=int|year)\(\d+\)|(?<=^char|^character|^binary)\(1\)|(?<=^decimal)\(10\)/, '');
}

/** Removes casts, quotes and other spellings that a server adds to an expression. */
function normalizeDefault(text: string): string {
  return text
    .replaceAll(/::[\w." ]+(?:\([\d,]+\)[a-z ]*)?(?:\[\])?|_utf8mb4| on update .*/gi, '')
    .replace(/\b(?:current_timestamp|localtimestamp|now)\b(?:\(\d?\))?/i, 'now')
    .replaceAll(/\w+\(|\b(?:true|false|current_\w+)\b/gi, (word) => word.toLowerCase())
    .replaceAll(/[\s'"()\\]/g, '')
    .replace(/(?<=^default)-?\d+\.\d+$/, (digits) => String(Number(digits)));
}

function keysOnlyIn(table: CatalogTable, other: CatalogTable): string[] {
  const known = other.keys.map((key) => describeKey(key).toLowerCase());
  // PostgreSQL omits a unique constraint that repeats the primary key.
  const implied = known.map((key) => key.replace(/^primary/, 'unique'));
  const keys = [...new Set(table.keys.map(describeKey))];
  return keys.filter((key) => ![...known, ...implied].includes(key.toLowerCase()));
}

function describeKey({ kind, columns, parent, onDelete, onUpdate }: CatalogKey): string {
  const names = columns.map((it) => it ?? 'an expression').sort((a, b) => a.localeCompare(b));
  const actions = Object.entries({ DELETE: onDelete, UPDATE: onUpdate })
    .filter(([, action]) => /CASCADE|SET/.test(action ?? ''))
    .map(([event, action]) => ` ON ${event} ${action}`);
  return `${kind} (${names.join(', ')})${parent ? ` to ${parent}` : ''}${actions.join('')}`;
}
