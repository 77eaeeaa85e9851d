/** What can be proven about an SQL expression without running it. Each function returns false if in doubt. */
import type { Column } from './parse-table.js';
import type { Table } from './schema-snapshot.js';
import { flatten, is, isName, keyOf, normalize, split, unwrap, type Terms } from './sql-terms.js';

const CONSTANTS = ['true', 'false', 'current_time', 'current_date', 'current_timestamp'];
const KEYWORDS = 'and or not is in between null isnull notnull case when then else end as collate';
/** These raise no error, and return NULL only for a NULL argument. The numbers are the allowed argument counts. */
const TOTAL_FUNCTIONS =
  /^((cast|hex|length|lower|upper|typeof|quote|randomblob) 1|([lr]?trim|round) [12]|(ifnull|instr) 2|substr(ing)? [23]|(replace|iif) 3|(coalesce|min|max) [2-9]|random 0)$/;
/** These return NULL for an invalid time. In an index or a generated column, they fail for the value 'now'. */
const TIME_FUNCTIONS = ['date', 'time', 'datetime', 'julianday', 'strftime', 'unixepoch'];

/** The names that an expression can use. */
export interface Scope {
  readonly table: Table;
  /** What can precede a column: `new`, `old`, the table, or the empty string for an unqualified column. */
  readonly qualifiers: readonly string[];
  readonly allowsTime?: boolean;
}

/** Whether the expression raises no error for any row. SQLite does not resolve a trigger's names until it fires. */
export function cannotFail(terms: Terms, scope: Scope): boolean {
  return terms.every((term, at) => {
    const [previous, next] = [terms[at - 1], terms[at + 1]];
    if (term.kind === 'group') return cannotFail(term.terms, scope);
    // The JSON operators fail for malformed JSON.
    if (!isName(term)) return !(is(term, '-') && is(next, '>'));
    if (is(term, ...KEYWORDS.split(' '), ...CONSTANTS) || is(previous, 'as')) return true;
    if (is(previous, 'collate')) return ['binary', 'nocase', 'rtrim'].includes(term.text);
    if (is(term, 'like', 'glob')) return next?.kind === 'string';
    if (is(next, '.')) return scope.qualifiers.includes(term.text);
    if (next?.kind === 'group') {
      if (TIME_FUNCTIONS.includes(term.text)) return scope.allowsTime === true;
      const count = next.terms.length === 0 ? 0 : split(next.terms, ',').length;
      return TOTAL_FUNCTIONS.test(`${term.text} ${count}`);
    }
    const { columns, options } = scope.table;
    const isRowid = term.text === 'rowid' && !options.includes('WITHOUT ROWID');
    const isInScope = is(previous, '.') || scope.qualifiers.includes('');
    return isInScope && (isRowid || columns.has(term.text));
  });
}

/** @param terms an expression that cannot fail */
export function isNeverNull(terms: Terms, table: Table): boolean {
  return terms.every((term, at) => {
    const [previous, next] = [terms[at - 1], terms[at + 1]];
    if (term.kind === 'group') {
      const list = split(term.terms, ',');
      if (is(previous, 'coalesce', 'ifnull')) return list.some((it) => isNeverNull(it, table));
      if (is(previous, ...TIME_FUNCTIONS) && list[0]?.length !== 0) {
        return list.some(([time]) => keyOf(time) === 'now');
      }
      return isNeverNull(term.terms, table);
    }
    if (is(term, '/', '%')) return Number(next?.text) >= 1;
    if (is(term, 'null', 'case')) return false;
    const isColumn =
      isName(term) && next?.kind !== 'group' && !is(next, '.') && !is(previous, 'as');
    const column = isColumn ? table.columns.get(term.text) : undefined;
    return column === undefined || column.notNull !== undefined || table.rowid === term.text;
  });
}

/** The column and the literals of `column IN (literals)`, which is how TypeORM declares an enum. */
export function enumOf(check: Terms): { column: string; values: string[] } | undefined {
  const [column, operator, list, ...rest] = check;
  if (!isName(column) || !is(operator, 'in') || list === undefined || rest.length > 0) {
    return undefined;
  }
  if (list.terms.length === 0 || flatten(list.terms).some(isName)) return undefined;
  return { column: keyOf(column), values: split(list.terms, ',').map(normalize) };
}

/** Whether a CHECK constraint that mentions no other column accepts the column's default. */
export function acceptsDefault(check: Terms, column: Column): boolean {
  const terms = unwrap(check);
  if (terms.some((term) => is(term, 'case'))) return false;
  const alternatives = split(terms, 'or');
  if (alternatives.length > 1) return alternatives.some((it) => acceptsDefault(it, column));
  const conditions = split(terms, 'and');
  if (conditions.length > 1 && !terms.some((term) => is(term, 'between'))) {
    return conditions.every((it) => acceptsDefault(it, column));
  }

  const isLength = is(terms[0], 'length') && terms[1]?.terms.length === 1;
  if (!isName(isLength ? terms[1]?.terms[0] : terms[0])) return false;
  const test = normalize(terms.slice(isLength ? 2 : 1)).replaceAll('- ', '-');
  const values = enumOf(terms)?.values;
  const range = /^between (-?[\d.]+) and (-?[\d.]+)$/.exec(test);
  const comparison = /^([<>]=?|<>|!=|==?) (-?[\d.]+|'[^']*')$/.exec(test);
  // A comparison with NULL gives NULL, which satisfies a constraint.
  if (column.default.length === 0) {
    return test === 'is null' || (values ?? range ?? comparison) !== null;
  }

  const literal = normalize(column.default);
  if (values !== undefined) return values.includes(literal) || values.includes(`'${literal}'`);
  const value = isLength ? defaultLength(column) : defaultNumber(column);
  if (range !== null) return value >= Number(range[1]) && value <= Number(range[2]);
  const relation = ['<', '=', '>'][Math.sign(value - Number(comparison?.[2])) + 1];
  return relation !== undefined && (comparison?.[1] ?? '').replace('!=', '<>').includes(relation);
}

function defaultLength({ type, default: [value, ...rest] }: Column): number {
  const isText = affinity(type) === 'text' && value?.text.startsWith("'") && rest.length === 0;
  return isText === true ? Array.from(value?.name ?? '').length : NaN;
}

function defaultNumber({ type, default: value }: Column): number {
  return affinity(type) === 'text' ? NaN : Number(normalize(value).replace('- ', '-'));
}

/** How SQLite converts the values of a column with this declared type. */
export function affinity(type: string): 'integer' | 'text' | 'blob' | 'real' | 'numeric' {
  if (type.includes('int')) return 'integer';
  if (/char|clob|text/.test(type)) return 'text';
  if (type === '' || type.includes('blob')) return 'blob';
  return /real|floa|doub/.test(type) ? 'real' : 'numeric';
}
