/** Splits a valid CREATE TABLE statement into columns and clauses. */
import { sqlTokens } from '@microcluster/dqlite/internal';
import { foldName } from '../sql/sql-literals.js';
import {
  ENTITY_MARK,
  GENERATED_NAME,
  mentions,
  normalized,
  type Clause,
  type ClauseKind,
  type Column,
  type TableModel,
} from './schema-model.js';

const KINDS: Readonly<Record<string, ClauseKind>> = {
  PRIMARY: 'primary key',
  NOT: 'NOT NULL constraint',
  UNIQUE: 'unique constraint',
  CHECK: 'check',
  DEFAULT: 'default',
  COLLATE: 'collation',
  FOREIGN: 'foreign key',
  REFERENCES: 'foreign key',
  GENERATED: 'expression',
  AS: 'expression',
};
const TABLE_CONSTRAINT = /^(?:CONSTRAINT|PRIMARY|UNIQUE|CHECK|FOREIGN)$/;

/** A token, or a pair of parentheses with its contents. */
export interface Term {
  /** A keyword in upper case, or a punctuation mark. It is `(` for parentheses, and otherwise empty. */
  readonly word: string;
  /** Without the quotes or parentheses. */
  readonly value: string;
  readonly sql: string;
  /** The whitespace and comments before it. */
  readonly gap: string;
}

export function termsOf(sql: string): Term[] {
  const terms: Term[] = [];
  let [depth, start, previousEnd] = [0, 0, 0];
  for (const token of sqlTokens(sql)) {
    const word = token.kind === 'word' || token.kind === 'punctuation' ? token.text : '';
    if (depth === 0) start = token.start;
    if (word === '(') depth += 1;
    if (word === ')') depth -= 1;
    if (depth > 0) continue;
    const text = sql.slice(start, token.end);
    const bare = word === ')' || token.kind === 'string' ? text.slice(1, -1) : text;
    terms.push({
      word: word === ')' ? '(' : word,
      value: token.kind === 'quoted' ? token.text : bare,
      sql: text,
      gap: sql.slice(previousEnd, start),
    });
    previousEnd = token.end;
  }
  return terms;
}

export function textOf(terms: readonly Term[]): string {
  return terms.map(({ gap, sql }, at) => (at === 0 ? sql : gap + sql)).join('');
}

/** The text within the first parentheses. */
export function enclosed(terms: readonly Term[]): string {
  return terms.find(({ word }) => word === '(')?.value ?? '';
}

/** The terms after the first `word`. */
export function termsAfter(terms: readonly Term[], word: string): Term[] {
  return terms.slice(terms.findIndex((term) => term.word === word) + 1);
}

/** The value of a DEFAULT clause, without parentheses around it. */
export function defaultValue(sql: string): string {
  const terms = termsAfter(termsOf(sql), 'DEFAULT');
  return terms[0]?.word === '(' ? enclosed(terms) : textOf(terms);
}

/** The query in a CREATE VIEW statement, with its comments. */
export function viewQuery(sql: string): string {
  const keyword = [...sqlTokens(sql)].find(({ kind, text }) => kind === 'word' && text === 'AS');
  return sql.slice(keyword?.end).trim();
}

export function parseTable(sql: string): TableModel {
  const statement = termsOf(sql);
  const columns: Column[] = [];
  const pieces: { readonly terms: Term[]; readonly owner?: string }[] = [];
  for (const [first, ...rest] of listItems(enclosed(statement))) {
    if (first === undefined) continue;
    if (TABLE_CONSTRAINT.test(first.word)) {
      pieces.push(...splitClauses([first, ...rest]).map((terms) => ({ terms })));
    } else {
      const [type = [], ...clauses] = splitClauses(rest);
      columns.push({ name: first.value, type: textOf(type) });
      pieces.push(...clauses.map((terms) => ({ terms, owner: first.value })));
    }
  }
  return {
    name: termsAfter(statement, 'TABLE')[0]?.value ?? '',
    columns,
    clauses: pieces.flatMap(({ terms, owner }) => parseClause(terms, owner, columns) ?? []),
    options: textOf(termsAfter(statement, '(')),
  };
}

function listItems(list: string): Term[][] {
  const items: Term[][] = [[]];
  for (const term of termsOf(list)) {
    if (term.word === ',') items.push([]);
    else items.at(-1)?.push(term);
  }
  return items;
}

function listedNames(terms: readonly Term[]): string[] {
  return listItems(enclosed(terms)).flatMap(([first]) => first?.value ?? []);
}

/** The first part holds the terms before any clause, which are a column's type. */
function splitClauses(terms: readonly Term[]): Term[][] {
  const parts: Term[][] = [[]];
  for (const [at, term] of terms.entries()) {
    if (startsClause((offset) => terms[at + offset]?.word ?? '')) parts.push([]);
    parts.at(-1)?.push(term);
  }
  return parts;
}

/** @param word returns the word at a distance from the term in question */
function startsClause(word: (offset: number) => string): boolean {
  if (word(-2) === 'CONSTRAINT' || word(-3) === 'FOREIGN') return false;
  if (['SET', 'ALWAYS', 'NOT'].includes(word(-1))) return false;
  if (word(0) === 'NOT') return word(1) === 'NULL';
  if (word(0) === 'NULL') return word(-1) !== 'DEFAULT';
  return word(0) === 'CONSTRAINT' || word(0) in KINDS;
}

/** @returns `undefined` for `NULL` and `DEFAULT NULL`, which have no effect */
function parseClause(
  terms: readonly Term[],
  owner: string | undefined,
  all: readonly Column[],
): Clause | undefined {
  const name = terms[0]?.word === 'CONSTRAINT' ? terms[1]?.value : undefined;
  const body = name === undefined ? terms : terms.slice(2);
  const sql = textOf(terms);
  const kind = owner !== undefined && isEnumCheck(body) ? 'enum check' : KINDS[body[0]?.word ?? ''];
  if (kind === undefined) return undefined;
  const detail = detailOf(kind, body);
  if (kind === 'default' && detail === 'NULL') return undefined;
  const listed = owner === undefined ? listedNames(body) : [owner];
  const columns =
    kind === 'check'
      ? all.map((it) => it.name).filter((it) => it === owner || mentions(enclosed(body), it))
      : listed;
  const isMarked = terms[0]?.gap.includes(ENTITY_MARK) === true;
  return {
    kind,
    name,
    owner,
    columns,
    parentColumns: kind === 'foreign key' ? listedNames(termsAfter(body, 'REFERENCES')) : [],
    meaning: JSON.stringify([kind, columns.map(foldName).sort(), detail]),
    sql: isMarked ? `${ENTITY_MARK} ${sql}` : sql,
    isFromEntity: isMarked || GENERATED_NAME.test(name ?? '') || isColumnOption(kind, columns, sql),
  };
}

/** Whether an entity's column that lacks the matching option declares that there is no such clause. */
function isColumnOption(kind: ClauseKind, columns: readonly string[], sql: string): boolean {
  if (kind === 'unique constraint') return columns.length === 1;
  // This spacing is TypeORM's.
  if (kind === 'enum check') return sql.startsWith('CHECK( "');
  return kind !== 'check' && kind !== 'foreign key' && kind !== 'collation';
}

function isEnumCheck(body: readonly Term[]): boolean {
  const [, operator, list, ...rest] = termsOf(enclosed(body));
  const isList = operator?.word === 'IN' && list?.word === '(' && rest.length === 0;
  return body[0]?.word === 'CHECK' && isList;
}

/** What distinguishes two clauses of one kind on the same columns. */
function detailOf(kind: ClauseKind, body: readonly Term[]): unknown {
  const text = normalized(textOf(body));
  switch (kind) {
    case 'primary key':
      return /\bAUTOINCREMENT\b/.test(text);
    case 'enum check':
      return listedNames(termsOf(enclosed(body))).sort();
    case 'default':
      return normalized(defaultValue(textOf(body)));
    case 'expression':
      return [normalized(enclosed(body)), text.endsWith('STORED')];
    case 'foreign key':
      return [
        foldName(termsAfter(body, 'REFERENCES')[0]?.value ?? ''),
        text.match(/ON \w+ (?:SET \w+|CASCADE|RESTRICT)|INITIALLY DEFERRED/g)?.sort(),
      ];
    case 'check':
    case 'collation':
      return text;
    case 'NOT NULL constraint':
    case 'unique constraint':
      return undefined;
  }
}
