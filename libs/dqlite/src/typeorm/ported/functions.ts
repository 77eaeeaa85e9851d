/**
 * Corrects the functions that SQLite shares with the original database but evaluates differently, whatever the types of
 * their arguments. That needs no entities, so it also applies to plain SQL, views and generated columns.
 */
import { quoteAlways } from '../../client/sql/sql-names.js';
import {
  contentsOf,
  flatten,
  is,
  itemsOf,
  keyword,
  type Nodes,
  split,
} from '../../client/sql/sql-tree.js';
import { findPlaceholders } from '../../engine/rewrites/placeholders.js';
import type { PortedFrom } from './ported-from.js';
import { selectedItems } from './select-list.js';
import { SqlCache } from './sql-cache.js';
import { StatementEditor } from './statement-editor.js';
import { clausesOf, parseNodes } from './syntax.js';
import { untranslated } from './untranslated.js';

const MYSQL_REJECTIONS: Readonly<Record<string, string>> = {
  TIMEDIFF: "SQLite's function has another format; use unixepoch(a) - unixepoch(b) for the seconds",
  JSON_ARRAY_INSERT:
    "SQLite's function drops the value if the position is beyond the end; use json_insert(column, '$[#]', value) to append it",
};

/** Most statements have none of these names, and need no parsing. */
const NAMES = /\b(?:round|concat|timediff|json_array_insert)\b/i;

const corrected: Readonly<Record<PortedFrom, SqlCache<{ sql: string }>>> = {
  postgres: new SqlCache((sql) => ({ sql: new CallCorrector(sql, 'postgres').correct() })),
  mysql: new SqlCache((sql) => ({ sql: new CallCorrector(sql, 'mysql').correct() })),
};

/**
 * A second call changes nothing, which matters because TypeORM copies the stored constraints when it rebuilds a table.
 *
 * @throws DqliteError `MISUSE` for a function that has no short equivalent
 */
export function correctFunctions(sql: string, database: PortedFrom): string {
  return NAMES.test(sql) ? corrected[database].get(sql).sql : sql;
}

class CallCorrector {
  private readonly editor: StatementEditor;

  constructor(
    private readonly sql: string,
    private readonly database: PortedFrom,
  ) {
    this.editor = new StatementEditor(sql, 'query');
  }

  correct(): string {
    const nodes = parseNodes(this.sql);
    this.visit(nodes);
    return this.editor.editedTextOf(nodes, { start: 0, end: this.sql.length });
  }

  private visit(nodes: Nodes): void {
    nodes.forEach((node, at) => {
      // TypeORM compares the text of a stored default with the entity's.
      if (node.kind !== 'group' || is(nodes[at - 1], 'DEFAULT')) return;
      this.visit(node.nodes);
      if (isTableName(nodes, at - 1)) return;
      const call = this.correctedCall(keyword(nodes[at - 1]), itemsOf(node));
      if (call !== undefined) this.editor.replace(nodes.slice(at - 1, at + 1), call);
    });
    this.keepResultNames(nodes);
  }

  private correctedCall(name: string, values: readonly Nodes[]): string | undefined {
    const textOf = (value: Nodes): string => `(${this.editor.editedTextOf(value)})`;
    const [value = [], digits] = values;
    if (name === 'ROUND' && digits !== undefined && values.length === 2) {
      this.numberPlaceholders(digits);
      return roundSql(textOf(value), this.editor.editedTextOf(digits));
    }
    if (this.database !== 'mysql') return undefined;
    const reason = MYSQL_REJECTIONS[name];
    if (reason !== undefined) throw untranslated(`${name}()`, reason);
    // Unlike SQLite's function, the operator yields NULL if a value is NULL.
    return name === 'CONCAT' ? `(${values.map(textOf).join(' || ')} || '')` : undefined;
  }

  /** Makes it safe to repeat the nodes. */
  private numberPlaceholders(nodes: Nodes): void {
    for (const node of flatten(nodes).filter((it) => it.kind === 'parameter' && it.text === '?')) {
      const { index = 0 } = findPlaceholders(this.sql).find((it) => it.start === node.start) ?? {};
      this.editor.replace([node], `?${index + 1}`);
    }
  }

  /** SQLite names a column without an alias after its SQL. */
  private keepResultNames(nodes: Nodes): void {
    const items = split(nodes, /^(?:;|UNION|INTERSECT|EXCEPT)$/)
      .flatMap(clausesOf)
      .flatMap(([name, list]) => (/^(?:SELECT|RETURNING)$/.test(name) ? selectedItems(list) : []));
    for (const { expression, alias } of items) {
      const written = this.editor.textOf(expression);
      if (alias === undefined && written !== this.editor.editedTextOf(expression))
        this.editor.wrap(expression, '', ` AS ${quoteAlways(written)}`);
    }
  }
}

/** Whether the node is a table whose columns follow, as in `INSERT INTO round (id, name)`. */
function isTableName(nodes: Nodes, at: number): boolean {
  const before = nodes[at - 1];
  if (is(before, 'ON')) return nodes.some((node) => is(node, 'INDEX'));
  const isCommonTable =
    is(nodes[at + 2], 'AS') &&
    (contentsOf(nodes[at + 3]).length > 0 || is(nodes[at + 3], 'MATERIALIZED', 'NOT'));
  return isCommonTable || is(before, 'INTO', 'TABLE', 'VIEW', 'EXISTS', 'REFERENCES');
}

/**
 * Rounds the decimal that a float stands for. SQLite rounds the binary value, in which 10.50 * 1.19 is below 12.495.
 * Two steps first remove the error of floating-point arithmetic: eight more places do so for a small value, and the
 * 15 digits of its text for a large one. The half of a unit is then exact.
 */
function roundSql(value: string, digits: string): string {
  const places = /^-?\s*\d+$/.test(digits) ? Number(digits.replaceAll(/\s/g, '')) : undefined;
  const factor = places === undefined ? `CAST('1e' || (${digits}) AS real)` : `1e${places}`;
  const units = `round(CAST(round(${value} * ${factor} * 1e8) / 1e8 AS text))`;
  // A negative power of ten is not exact.
  return places !== undefined && places < 0
    ? `(${units} * 1e${-places})`
    : `(${units} / ${factor})`;
}
