/** Converts the values that SQL expressions assign to columns, as in `increment()`. */
import type { Nodes } from '../../client/sql/sql-tree.js';
import type { Column, Columns } from './scope.js';
import { selectedItems } from './select-list.js';
import type { StatementEditor } from './statement-editor.js';
import { branchesOf, clausesOf } from './syntax.js';
import type { ValueType } from './value-type.js';

/** The driver has converted the parameters that TypeORM creates, and an upsert assigns the values of its INSERT. */
const CONVERTED = /^(?::orm_param_\d+|NULL|EXCLUDED\.(?:\w+|["`][^"`]+["`]))$/i;

/** @param previous SQL for the value that is replaced */
export function convertAssignment(
  column: Column | undefined,
  expression: Nodes,
  previous: string,
  editor: StatementEditor,
): void {
  const type = column?.type;
  const text = editor.textOf(expression);
  if (type === undefined || CONVERTED.test(text) || text === column?.defaultSql?.()) return;
  if (editor.convert(expression, type.encode)) return;
  if (/^\d+$/.test(text)) {
    editor.replace(
      expression,
      editor.bind(() => type.encode(text)),
    );
    return;
  }
  for (const branch of branchesOf(expression)) {
    if (!CONVERTED.test(editor.textOf(branch))) editor.convert(branch, type.encode);
  }
  const literals = expression.flatMap((node) => (node.kind === 'number' ? [node.text] : []));
  editor.replace(expression, storedSql(type, editor.editedTextOf(expression), previous, literals));
}

/** Converts the parameters and string literals that the query of INSERT ... SELECT selects. */
export function convertSelectedValues(
  columns: Columns,
  query: Nodes,
  editor: StatementEditor,
): void {
  for (const [, list] of clausesOf(query).filter(([name]) => name === 'SELECT')) {
    const items = selectedItems(list);
    // With `*`, the positions are unknown.
    if (items.length !== columns.length) continue;
    items.forEach(({ expression }, at) => {
      const type = columns[at]?.type;
      if (type !== undefined) editor.convert(expression, type.encode);
    });
  }
}

/** Converts the rows of INSERT ... SELECT. That needs an outer query, because the values may be aggregates. */
export function convertInsertedRows(columns: Columns, query: Nodes, editor: StatementEditor): void {
  if (columns.length === 0) return;
  const names = columns.map((_, at) => `c${at}`);
  const values = columns.map(({ type }, at) => storedSql(type, `c${at}`, 'NULL', []));
  // Without WHERE, SQLite would read ON CONFLICT as a join condition.
  editor.wrap(
    query,
    `WITH ported_rows(${names.join(', ')}) AS (`,
    `) SELECT ${values.join(', ')} FROM ported_rows WHERE true`,
  );
}

function storedSql(
  type: ValueType | undefined,
  sql: string,
  previous: string,
  literals: readonly string[],
): string {
  const stored = type?.encodeSql?.({ value: 'computed', previous: 'previous', literals });
  if (stored === undefined) return sql;
  // The subquery evaluates the expression once. It refers to the row, so SQLite runs it again for each row.
  return `(SELECT CASE WHEN computed IS NOT NULL THEN ${stored} END FROM (SELECT ${sql} AS computed, ${previous} AS previous))`;
}
