/** Converts the values that SQL expressions assign to columns, as in `increment()`. */
import type { Column } from './scope.js';
import type { StatementEditor } from './statement-editor.js';
import type { Nodes } from './syntax.js';

/** The driver has converted the parameters that TypeORM creates, and an upsert assigns the values of its INSERT. */
const CONVERTED = /^(?::orm_param_\d+|NULL|EXCLUDED\.\S+)$/i;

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
  const literals = expression.flatMap((node) => (node.kind === 'number' ? [node.text] : []));
  const stored = type.encodeSql?.({ value: 'computed', previous: 'previous', literals });
  if (stored === undefined) return;
  // The subquery evaluates the expression once. It refers to the row, so SQLite runs it again for each row.
  editor.wrap(
    expression,
    `(SELECT CASE WHEN computed IS NOT NULL THEN ${stored} END FROM (SELECT `,
    ` AS computed, ${previous} AS previous))`,
  );
}
