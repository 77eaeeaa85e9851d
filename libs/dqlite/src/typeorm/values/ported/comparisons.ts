/** Converts or rejects a statement's direct comparisons with a column, and the terms of its ORDER BY. */
import { itemsOf, keyword, type Nodes, split } from '../../../sql/sql-tree.js';
import { unquoteString } from '../../../sql/sql-tokens.js';
import { InvalidValue } from '../parameters.js';
import { isArithmetic, resolve } from '../expression-types.js';
import { exactDecimalSql } from '../numbers.js';
import { type Column, columnNamed, type Scope } from '../scope.js';
import type { StatementEditor } from '../statement-editor.js';
import { unsupported } from './stored-forms.js';
import { branchesOf, comparisonsIn, identifier, isList } from '../syntax.js';
import { isUtc, timestampSql } from '../times.js';
import { familyOf, isEncoded, type ValueType } from '../value-type.js';
import { DqliteError } from '../../../errors/index.js';

const BY_ORDER = /^(?:[<>]=?|BETWEEN)$/;

/** @param nodes one clause. Comparisons within its parentheses need another call. */
export function convertComparisons(nodes: Nodes, scope: Scope, editor: StatementEditor): void {
  for (const { operator, operands } of comparisonsIn(nodes)) {
    const [left = [], pattern = []] = operands;
    if (operator !== 'LIKE')
      convertOperands(operands, operator === 'CASE' ? '=' : operator, scope, editor);
    // Without a left operand, it is the function like().
    else if ((left.at(-1)?.kind ?? 'punctuation') !== 'punctuation')
      addEscape(pattern, scope, editor);
  }
}

/** The first operand with a known type determines the type of the others. */
function convertOperands(
  operands: readonly Nodes[],
  operator: string,
  scope: Scope,
  editor: StatementEditor,
): void {
  // MySQL's driver expands the array in `IN (:ids)`.
  const expands = scope.database === 'mysql' && operator === 'IN' && operands.length === 2;
  const rows = operands.map((operand) => (isList(operand) ? itemsOf(operand[0]) : [operand]));
  rows[0]?.forEach((_, at) => {
    const values = rows.map((row) => row[at] ?? []);
    const branches = values.flatMap(branchesOf);
    const typeOf = (value: Nodes = []): ValueType | undefined => resolve(value, scope).type;
    const type =
      encodedType(branches, operator, scope, editor) ??
      typeOf(values.find(typeOf) ?? branches.find((it) => resolve(it, scope).name));
    if (type === undefined) return;
    if (BY_ORDER.test(operator)) requireOrdered(type);
    const conversion = operandConversion(type, editor.kind === 'write');
    for (const value of new Set([...values, ...branches])) {
      const text = editor.textOf(value);
      const isInner = !values.includes(value) && !text.startsWith(':');
      if (isInner && !isEncoded(type)) continue;
      // In these places, a literal such as '' or '0000-00-00' stands for NULL.
      const isSubstitute = (isInner || operator === 'NULLIF') && text.startsWith("'");
      if (isSubstitute && conversion(unquoteString(text)) instanceof InvalidValue) {
        const difference = `the literal is no value of ${type.declaration.name}, so SQLite compares it as text; write a valid value, or test for NULL with IS NULL`;
        editor.addDifference(comparisonText(values, operator, editor), difference);
      } else {
        editor.convert(value, conversion, expands);
      }
    }
    for (const value of branches) roundArithmetic(value, scope, editor);
  });
}

/**
 * The type of an operand whose stored form can be compared only with that of its own family.
 *
 * @throws DqliteError `MISUSE` if the comparison with another family would be wrong for ordinary data
 */
function encodedType(
  operands: readonly Nodes[],
  operator: string,
  scope: Scope,
  editor: StatementEditor,
): ValueType | undefined {
  const columns = operands.map((nodes) => ({ nodes, ...resolve(nodes, scope) }));
  const encoded = columns.find(({ type }) => isEncoded(type))?.type;
  if (encoded === undefined) return undefined;
  for (const { nodes, type, isSqlite } of columns) {
    if (type === undefined || isSqlite || nodes[0]?.kind === 'number') continue;
    const [family, wanted] = [familyOf(type), familyOf(encoded)];
    if (family === wanted) continue;
    if (family === 'date' && wanted === 'timestamp' && (isUtc() || editor.kind !== 'view')) {
      const day = editor.editedTextOf(nodes);
      const midnight = isUtc() ? `(${day} || ' 00:00:00.000')` : timestampSql(`${day}, 'utc'`);
      editor.replace(nodes, ` ${midnight} `);
    } else if (wanted === 'json' || (wanted === 'timestamp' && family === 'text')) {
      const difference = `SQLite compares the stored text of ${encoded.declaration.name}; ${wanted === 'json' ? 'compare a value from json_extract()' : "convert the other operand with strftime('%Y-%m-%d %H:%M:%f', value, 'utc')"}`;
      editor.addDifference(comparisonText(operands, operator, editor), difference);
    } else {
      throw unsupported(`Comparing a ${family} value with`, encoded);
    }
  }
  return encoded;
}

/** Names a comparison. Its operands need not be adjacent in the statement, as in a CASE. */
function comparisonText(
  operands: readonly Nodes[],
  operator: string,
  editor: StatementEditor,
): string {
  const [first, ...others] = operands.map((it) => editor.textOf(it));
  if (operator === 'NULLIF') return `NULLIF(${[first, ...others].join(', ')})`;
  return `${first} ${operator} ${others.length > 1 ? `(${others.join(', ')})` : others.join()}`;
}

/** Rounds arithmetic on decimals to the scale of its result. */
export function roundArithmetic(value: Nodes, scope: Scope, editor: StatementEditor): void {
  const scale = isArithmetic(value) ? resolve(value, scope).type?.declaration.scale : undefined;
  if (scale) editor.replace(value, exactDecimalSql(editor.editedTextOf(value), scale));
}

/** A separate function, so that a cached plan does not keep the statement's nodes alive. */
function operandConversion(type: ValueType, isWrite: boolean): (value: unknown) => unknown {
  return (value) => type.operand(value, isWrite);
}

/** In both databases, a backslash escapes the next character of a pattern, unless ESCAPE names another one. */
function addEscape(pattern: Nodes, { database }: Scope, editor: StatementEditor): void {
  // Anything else may include the next operator, or ESCAPE.
  const isWhole = split(pattern, '||').every(
    (part) => part.length === 1 || (part.length === 2 && part[1]?.kind === 'group'),
  );
  if (!isWhole) return;
  // MySQL also reads escapes in a string literal.
  for (const node of pattern.filter(({ kind }) => kind === 'string' && database === 'mysql'))
    editor.replace([node], editor.textOf([node]).replaceAll('\\\\', '\\'));
  editor.wrap(pattern, '', " ESCAPE '\\'");
}

/** Makes one term of ORDER BY sort NULL and enums as the original database does. */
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
