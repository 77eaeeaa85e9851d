/** Finds where the database stores the values of hidden columns, and values that it has computed from them. */
import type { EntityManager } from 'typeorm';
import type { HiddenColumns } from '../hidden-columns.js';

interface StoredColumn {
  readonly rootpage: number;
  readonly position: number;
  readonly name: string | null;
  /** The CREATE statement of its table or index. */
  readonly sql: string | null;
}

/**
 * The columns of a table and of its indexes, in their stored order. An expression has no name, and a virtual generated
 * column is not stored.
 */
const STORED_COLUMNS = `SELECT rootpage, seqno AS position, info.name AS name, sql
    FROM sqlite_master AS tree, pragma_index_xinfo(tree.name) AS info WHERE tbl_name = ? COLLATE NOCASE AND cid <> -1
  UNION ALL SELECT rootpage, row_number() OVER (ORDER BY cid) - 1, info.name, sql
    FROM sqlite_master AS tree, pragma_table_xinfo(tree.name) AS info
    WHERE tree.name = ? COLLATE NOCASE AND hidden <> 2 AND NOT EXISTS (SELECT 1 FROM pragma_index_xinfo(tree.name))`;
const GENERATED_COLUMNS = `SELECT info.name AS name, sql FROM sqlite_master AS tree, pragma_table_xinfo(tree.name) AS info
  WHERE tree.name = ? COLLATE NOCASE AND hidden > 1 ORDER BY cid`;
const STRING_OR_COMMENT = /'[^']*'|--.*|\/\*[^]*?\*\//g;

/** @returns the root page and the position of each value, as `page:position` */
export async function hiddenPlaces(
  manager: Pick<EntityManager, 'query'>,
  hidden: HiddenColumns,
): Promise<Set<string>> {
  const places = new Set<string>();
  for (const table of hidden.tables) {
    const names = new Set(hidden.namesIn(table).map((name) => name.toLowerCase()));
    const generated = await manager.query<{ name: string; sql: string }[]>(GENERATED_COLUMNS, [
      table,
    ]);
    const expressions = generatedExpressions(generated[0]?.sql ?? '');
    // The loop also visits the names that it adds.
    for (const source of names) {
      for (const [at, { name }] of generated.entries()) {
        if (mentions(expressions[at] ?? source, source)) names.add(name.toLowerCase());
      }
    }
    for (const it of await manager.query<StoredColumn[]>(STORED_COLUMNS, [table, table])) {
      const isHidden =
        it.name === null
          ? [...names].some((name) => mentions(it.sql ?? '', name))
          : names.has(it.name.toLowerCase());
      if (isHidden) places.add(`${it.rootpage}:${it.position}`);
    }
  }
  return places;
}

/** The expression of each generated column. SQLite has no pragma for them. */
function generatedExpressions(createTable: string): string[] {
  const sql = createTable.replace(STRING_OR_COMMENT, ' ');
  return [...sql.matchAll(/\bAS\s*\(/gi)].map(({ index }) => {
    const rest = sql.slice(index);
    let depth = 0;
    const end = rest.matchAll(/[()]/g).find(([it]) => (depth += it === '(' ? 1 : -1) === 0);
    return rest.slice(0, end?.index);
  });
}

function mentions(sql: string, name: string): boolean {
  return new RegExp(`(?<!\\w)${RegExp.escape(name)}(?!\\w)`, 'i').test(sql);
}
