/**
 * Recognizes a search such as `CAST(settings AS text) LIKE '%dark%'`. The stored text of JSON or of an array has other
 * punctuation than the original's, but the same words.
 */
import { contentsOf, is, type Nodes, split } from '../../client/sql/sql-tree.js';
import { InvalidValue } from '../parameters.js';
import { resolve } from './expression-types.js';
import type { Scope } from './scope.js';
import { familyOf } from './stored-forms.js';

/** @returns undefined unless LIKE compares JSON or an array, as the original database prints it, with a constant */
export function wordSearch(
  left: Nodes,
  right: Nodes,
  scope: Scope,
): { column: Nodes; pattern: Nodes } | undefined {
  const [column, pattern] = [withoutTextCalls(left), withoutTextCalls(right)];
  const { type } = resolve(column, scope);
  const isConstant = pattern.length === 1 && /^(?:parameter|string)$/.test(pattern[0]?.kind ?? '');
  if (!isConstant || type === undefined || !/^(?:json|array)$/.test(familyOf(type)))
    return undefined;
  // Other elements, such as booleans, are printed differently.
  if (!/char|text|enum|uuid/.test(type.declaration.element?.type ?? 'text')) return undefined;
  // PostgreSQL needs the cast, so a search without it was written for SQLite. The type `json` keeps its text.
  const isStoredText = column === left || type.declaration.type === 'json';
  return scope.database === 'postgres' && isStoredText ? undefined : { column, pattern };
}

function withoutTextCalls(nodes: Nodes): Nodes {
  if (nodes.length !== 2 || !is(nodes[0], 'CAST', 'LOWER', 'UPPER')) return nodes;
  return withoutTextCalls(split(contentsOf(nodes[1]), 'AS')[0] ?? []);
}

/** The conversion of the pattern. */
export function onlyWords(pattern: unknown): unknown {
  return /^%[^"\\,:{}[\]]*%$/.test(String(pattern))
    ? pattern
    : new InvalidValue(
        "SQLite stores JSON and arrays with other punctuation; search for '%text%' without any, or use json_extract() or json_each()",
      );
}
