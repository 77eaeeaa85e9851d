/** Makes ORDER BY sort NULL and enums as the original database does. */
import { keyword, type Nodes } from '../../../sql/sql-tree.js';
import { DqliteError } from '../../../errors/index.js';
import { resolve } from '../expression-types.js';
import { type Column, columnNamed, type Scope } from '../scope.js';
import type { StatementEditor } from '../statement-editor.js';
import { identifier } from '../syntax.js';
import type { ValueType } from '../value-type.js';

/** @param term one item of an ORDER BY clause */
export function adjustOrder(term: Nodes, scope: Scope, editor: StatementEditor): void {
  const words = term.map(keyword);
  const end = words.findIndex((word) => /^(?:ASC|DESC|NULLS)$/.test(word));
  const key = end === -1 ? term : term.slice(0, end);
  const result = resultNamed(key, scope);
  const { type, isNullable } = result ?? resolve(key, scope);
  const members = type?.declaration.members;
  // Skip a UNION, which SQLite cannot sort by an expression.
  if (members !== undefined && !scope.isCompound) {
    const positions = members.map((it, at) => `WHEN${editor.bind(() => String(it))}THEN ${at}`);
    editor.replace(
      key,
      ` CASE ${result?.sql ?? editor.editedTextOf(key)} ${positions.join(' ')} END `,
    );
  } else if (type !== undefined) {
    requireOrdered(type);
  }
  // SQLite can use an index for only one term with this clause, so it is added only where NULL can occur.
  if (scope.database === 'postgres' && isNullable && !words.includes('NULLS')) {
    editor.wrap(term, '', words.includes('DESC') ? ' NULLS FIRST' : ' NULLS LAST');
  }
}

/** ORDER BY can refer to a column of the result by position, or by a name that hides that of a table's column. */
function resultNamed([key, next]: Nodes, { results, isCompound }: Scope): Column | undefined {
  if (next !== undefined) return undefined;
  if (key?.kind !== 'number') return columnNamed(results, identifier(key));
  // The order of the columns of `*` is unknown.
  return isCompound || results.every(({ sql }) => sql) ? results[Number(key.text) - 1] : undefined;
}

/** @throws DqliteError `MISUSE` if SQLite would order the stored values differently */
export function requireOrdered({ isUnordered, declaration }: ValueType): void {
  if (!isUnordered) return;
  const { name, type, members } = declaration;
  const advice = members
    ? 'use orderBy(), or a find operator such as MoreThan()'
    : 'sort or compare them in the application';
  throw new DqliteError('MISUSE', {
    what: `Comparing ${name} by order`,
    reason: `SQLite would compare its ${type} values as text; ${advice}`,
  });
}
