/** Reads every way in which two rows of a table can conflict. SQLite reports an index's expressions only as source text. */
import { foldName, quoteName, quoteText } from './row-keys.js';
import type { Query, StoredTable } from './triggers.js';

export interface Column {
  readonly name: string;
  readonly collation: string;
  /** Whether REPLACE stores the column's default in place of NULL. */
  readonly replacesNull: boolean;
  readonly isGenerated: boolean;
}

export interface KeyPart {
  /** A quoted column name, or an expression with unqualified names. */
  readonly sql: string;
  readonly collation: string;
  /** The columns that an expression uses. `undefined` if the part is a column. */
  readonly operands?: readonly Column[];
}

export interface UniqueKey {
  readonly parts: readonly KeyPart[];
  /** The condition of a partial index. */
  readonly where?: string;
  /** The columns on which the key and its condition depend. */
  readonly columns: readonly Column[];
  /** Whether the key has a value that is computed from the `INTEGER PRIMARY KEY`. */
  readonly isDerivedFromRowid: boolean;
}

export interface TableKeys {
  readonly primary: UniqueKey;
  /** Includes the primary key, and the rowid. */
  readonly all: readonly UniqueKey[];
}

interface Index {
  readonly isPrimary: 0 | 1;
  readonly sql: string | null;
  readonly hasRowid: 0 | 1;
  readonly parts: [column: string | null, collation: string][];
}

interface Stored {
  readonly sql: string;
  readonly replacingNull: string[];
  readonly indexes: Index[];
}

const READ = `SELECT json FROM (SELECT json_object(
  'sql', (SELECT sql FROM sqlite_master WHERE type = 'table' AND name = ?1),
  'replacingNull', json((SELECT json_group_array(name) FROM pragma_table_xinfo(?1) WHERE [notnull] AND dflt_value IS NOT NULL)),
  'indexes', json((SELECT json_group_array(json_object('isPrimary', origin = 'pk',
      'sql', (SELECT sql FROM sqlite_master WHERE type = 'index' AND name = list.name),
      'hasRowid', EXISTS (SELECT 1 FROM pragma_index_xinfo(list.name) WHERE cid = -1),
      'parts', json((SELECT json_group_array(json_array(name, coll)) FROM pragma_index_xinfo(list.name) WHERE key))))
    FROM pragma_index_list(?1) AS list WHERE [unique]))) AS json)`;

const ROWID_NAMES = ['rowid', '_rowid_', 'oid'];

export async function readUniqueKeys(query: Query, table: StoredTable): Promise<TableKeys> {
  const [row] = (await query(READ, [table.name])) as { json: string }[];
  const { sql, replacingNull, indexes }: Stored = JSON.parse(row?.json ?? '');
  // The columns precede the table's constraints.
  const definitions = parseList(sql).items;
  const columns = table.columns.map(({ name, isGenerated }, at): Column => {
    const tokens = definitions[at] ?? [];
    const position = tokens.findLastIndex((it) => it.depth === 1 && isWord(it, 'collate'));
    const collation = position < 0 ? 'BINARY' : unquote(tokens[position + 1]?.text ?? '');
    return { name, collation, isGenerated, replacesNull: replacingNull.includes(name) };
  });
  const usedBy = (tokens: readonly Token[] = []): Column[] =>
    columns.filter(({ name }) => tokens.some((it) => isName(it, name)));
  const primaryIndex = indexes.find(({ isPrimary }) => isPrimary);
  const alias = primaryIndex ? undefined : columns.find(({ name }) => name === table.key[0]);
  const generatedFrom = columns.flatMap((it, at) =>
    it.isGenerated ? usedBy(definitions[at]) : [],
  );

  const keyOf = (index: Index): UniqueKey => {
    const { items, rest } = parseList(index.sql ?? '');
    const where = rest.slice(1);
    const parts = index.parts.map(([name, collation], at): KeyPart => {
      if (name !== null) return { sql: quoteName(name), collation };
      const item = items[at] ?? [];
      const tokens = isWord(item.at(-1), 'asc', 'desc') ? item.slice(0, -1) : item;
      return { sql: expressionOf(tokens, columns), collation, operands: usedBy(tokens) };
    });
    const plain = columns.filter(({ name }) => index.parts.some(([it]) => it === name));
    const operands = parts.flatMap((part) => part.operands ?? []);
    const inputsOf = (list: Column[]) => (list.some((it) => it.isGenerated) ? generatedFrom : []);
    const used = [...plain, ...operands, ...usedBy(where)];
    return {
      parts,
      ...(where.length > 0 && { where: expressionOf(where, columns) }),
      columns: [...new Set([...used, ...inputsOf(used)])],
      isDerivedFromRowid: [...operands, ...inputsOf([...plain, ...operands])].some(
        (it) => it === alias,
      ),
    };
  };

  const primary = primaryIndex ? keyOf(primaryIndex) : rowidKey(table.key[0] ?? '');
  const rowid = ROWID_NAMES.find((it) => !columns.some(({ name }) => foldName(name) === it));
  return {
    primary,
    all: [
      primary,
      ...(primaryIndex?.hasRowid && rowid !== undefined ? [rowidKey(rowid)] : []),
      ...indexes.filter(({ isPrimary }) => !isPrimary).map(keyOf),
    ],
  };
}

function rowidKey(name: string): UniqueKey {
  return {
    parts: [{ sql: quoteName(name), collation: 'BINARY' }],
    columns: [{ name, collation: 'BINARY', replacesNull: false, isGenerated: false }],
    isDerivedFromRowid: false,
  };
}

interface Token {
  readonly text: string;
  /** How many parentheses enclose it. */
  readonly depth: number;
}

const TOKENS =
  /--.*|\/\*[^]*?(?:\*\/|$)|x?(?:'[^']*')+|(?:"[^"]*")+|(?:`[^`]*`)+|\[[^\]]*\]|0x\w+|(?:\d[\d_]*\.?|\.\d)[\d_]*(?:e[-+]?\d+)?|[\w$\u0080-\uffff]+|->>?|\|\||[<>=!]=|<[<>]|>>|\S/gi;

/** Splits the first parenthesized list of a statement. `rest` follows that list. */
function parseList(sql: string): { items: Token[][]; rest: Token[] } {
  const items: Token[][] = [];
  const rest: Token[] = [];
  let depth = 0;
  let current: Token[] = [];
  for (const [text] of sql.matchAll(TOKENS)) {
    if (text.startsWith('--') || text.startsWith('/*')) continue;
    if (text === ')') depth -= 1;
    if (current === rest) rest.push({ text, depth });
    else if (text === ')' && depth === 0) current = rest;
    else if ((text === '(' && depth === 0) || (text === ',' && depth === 1))
      items.push((current = []));
    else current.push({ text, depth });
    if (text === '(') depth += 1;
  }
  return { items, rest };
}

/** Removes the qualifiers. A double-quoted word that names no column was a string when the index was created. */
function expressionOf(tokens: readonly Token[], columns: readonly Column[]): string {
  const names = [...columns.map(({ name }) => name), ...ROWID_NAMES];
  return tokens
    .filter(({ text }, at) => text !== '.' && tokens[at + 1]?.text !== '.')
    .map((token, at, all) => {
      const isString =
        token.text.startsWith('"') &&
        all[at + 1]?.text !== '(' &&
        !names.some((name) => isName(token, name));
      return isString ? quoteText(unquote(token.text)) : token.text;
    })
    .join(' ');
}

function isWord(token: Token | undefined, ...words: string[]): boolean {
  return words.includes(foldName(token?.text ?? ''));
}

function isName({ text }: Token, name: string): boolean {
  return !text.startsWith("'") && foldName(unquote(text)) === foldName(name);
}

function unquote(text: string): string {
  const [quote = ''] = text;
  if (quote === '[') return text.slice(1, -1);
  return `"'\``.includes(quote) ? text.slice(1, -1).replaceAll(quote + quote, quote) : text;
}
