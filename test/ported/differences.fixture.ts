/** Every difference that the tests tolerate. Each is a row of "Remaining differences" in docs/reference/typeorm.md. */
import { type Mismatch, show } from './comparison.fixture.js';
import { CHOICES } from './expressions.fixture.js';

/** Only the examples make such calls. */
const notGenerated = (): boolean => false;

const INVALID_OPERAND =
  /^(?:22P02|22007|ER_TRUNCATED_WRONG_VALUE|ER_INVALID_(?:TYPE_FOR_JSON|JSON_TEXT|JSON_PATH))$/;

const DIFFERENCES = {
  // We reject the call.
  'rare spellings': (it) =>
    rejects(it, /column \S+ needs|NUL character|cannot be sent/) &&
    (it.isUnusual === true ||
      // The databases check some limits only when a row gets the value.
      (reachesNoRow(it) && rejects(it, /needs .*(?:from|below|range|at most|valid date)/))),
  digits: (it) =>
    rejects(it, /15 significant digits|to 9223372036854775807|integer overflow/) &&
    /[\d.]{16}/.test(
      show([
        it.operands,
        (it.aspect === 'arithmetic' || it.aspect === 'expressions') && [it.rows, it.real],
      ]),
    ),
  'unchecked expressions': (it) =>
    computes(it) &&
    (rejects(
      it,
      /not translated|computed value cannot be stored|JSON cannot hold BLOB|DATE\(\) computes/,
    ) ||
      // These run only with `allowDifferences`.
      (!it.ours.error &&
        (it.server === 'mysql'
          ? it.name.includes('s.document') && hasType(it, /String|char|text|blob|binary/)
          : it.name.includes('LIKE') && it.column.array === true))),
  'unsupported operations': (it) =>
    (it.aspect === 'limits' &&
      rejects(it, /whole number/) &&
      it.operands.some((n) => !isRowCount(n))) ||
    (it.name === 'jsonContains' && rejects(it, /JsonContains/)) ||
    (hasType(it, /^simple-/) && it.name === 'equalDocument' && rejects(it, /convert it first/)) ||
    (rejects(it, /by order/) &&
      (it.column.array === true ||
        hasType(it, /^(?:inet|cidr|timetz|time with time zone)$/) ||
        (hasType(it, /enum/) && isFragment(it)))),

  // We give another result.
  'SQL text'(it) {
    if (it.name === 'add') {
      return it.isUnusual === true || /^value .* out of range/.test(it.real.error?.message ?? '');
    }
    // Whatever SQLite computes, the table must stay readable.
    if (it.ours.error || it.ours.items?.error) return false;
    // SQLite tolerates an operand of the wrong type.
    if (computes(it) && INVALID_OPERAND.test(it.real.error?.code ?? '')) return true;
    // MySQL also converts text and times to compare them with a date, and SQLite's LIKE ignores case.
    if (it.aspect === 'fragments') {
      if (it.server === 'mysql') return hasType(it, /^(?:simple-\w+|time)$/);
      return it.name.includes('%a%') && involves(it, /A/);
    }
    // A parameter keeps its JavaScript type, unless it is compared with a column or assigned to one.
    if (it.name === 'v || :a' && it.isUnusual === true) return true;
    // These functions and operators have another meaning for text and bytes.
    const differs =
      it.server === 'mysql'
        ? /\|\||^JSON_|^(?:upper|lower|substr)/
        : /^(?:upper|lower|substr|replace)/;
    return computes(it) && differs.test(it.name) && !hasType(it, /^(?:json|[dD]ate|time|set)/);
  },
  'caught errors': notGenerated,
  'generated ids': notGenerated,
  checks: (it) => it.server === 'mysql' && it.name === 'check' && rejects(it, /CHECK/i),
  'text order': (it) =>
    it.server === 'mysql' &&
    isText(it) &&
    it.aspect === 'order' &&
    !it.ours.error &&
    involves(it, /[^a-z\d-]/i),
  'case folding'(it) {
    const ignoresCase =
      it.server === 'mysql'
        ? isText(it) && !it.column.collation?.endsWith('_bin')
        : hasType(it, /citext/);
    if (!ignoresCase || !involves(it, /\P{ASCII}/u)) return false;
    if (it.name.startsWith('NULLIF')) return !it.ours.error;
    if (it.aspect !== 'equality') return it.aspect === 'order' || it.aspect === 'keys';
    return (
      !it.ours.error &&
      (it.operands.includes('emile') || (isFragment(it) && /\P{ASCII}/u.test(show(it.operands))))
    );
  },
  'MySQL text comparison'(it) {
    if (it.server !== 'mysql' || it.aspect === 'storage' || it.aspect === 'patterns') return false;
    if (hasType(it, /^set$/)) return it.name.startsWith('NULLIF') && !it.ours.error;
    const pads = it.column.collation !== undefined && involves(it, / $/);
    if (pads && (it.aspect !== 'equality' || /abc/i.test(show(it.operands)))) return true;
    const hasNumber = it.operands.some((value) => typeof value === 'number' || value === true);
    return (
      hasNumber &&
      (isText(it) ||
        (hasType(it, /enum/) && (it.aspect === 'order' || it.aspect === 'expressions')))
    );
  },
  'trailing zeros': (it) =>
    it.server === 'postgres' &&
    hasType(it, /decimal/) &&
    it.column.precision === undefined &&
    differsBy(it, 0),
  'float arithmetic'(it) {
    if (computes(it) && hasType(it, /^(?:real|float4?)$/))
      return differsBy(withoutResults(it), 1e-5);
    if (it.aspect !== 'arithmetic' || it.ours.error) return false;
    if (hasType(it, /real|float|double/)) return it.name === 'havingSum' || differsBy(it, 1e-5);
    const exceedsFloat = involves(it, /\d{16}/);
    if (it.name === 'average') return exceedsFloat || differsBy(it, 1e-14);
    // MySQL adds a string as a float.
    return (
      exceedsFloat &&
      (hasType(it, /decimal/) ? differsBy(it, 1e-14) : it.server === 'mysql' && it.name === 'add')
    );
  },
  'upstream bugs': (it) => UPSTREAM_BUGS[it.server].some((applies) => applies(it)),
} satisfies Record<string, (mismatch: Mismatch) => boolean>;

const UPSTREAM_BUGS: Record<Mismatch['server'], ((mismatch: Mismatch) => boolean)[]> = {
  postgres: [
    // TypeORM reads NULL in an array of an enum as text.
    (it) => it.column.array === true && show(it.real).includes("'NULL'"),
    // TypeORM parses an array literal as one timestamp.
    (it) => it.column.array === true && hasType(it, /timestamp/) && it.operands.includes('{}'),
    // pg does not send an array as JSON.
    (it) => it.name === 'equalDocument' && Array.isArray(it.operands[0]),
  ],
  mysql: [
    // TypeORM cannot convert a bigint for a Number column, and parses a JSON string twice.
    (it) => it.real.error?.message === 'Cannot convert a BigInt value to a number',
    (it) => hasType(it, /^json$/) && String(it.operands).includes('{"'),
    // TypeORM parses the text of a Date key for the INSERT, but not for the read that follows it.
    (it) => it.aspect === 'keys' && hasType(it, /Date/) && it.real.error?.code === 'ER_WRONG_VALUE',
    // MySQL drops the sign when it truncates an operand to zero.
    (it) => it.aspect === 'order' && it.operands.includes('-0.001'),
    // MySQL ignores the offset of a time in IN, BETWEEN and NULLIF(), and compares the MIN() of a time as text.
    (it) =>
      /^in$|In$|between|softDelete|NULLIF/i.test(it.name) && show(it.operands).includes('+02:00'),
    (it) => it.name === 'havingMin' && hasType(it, /^time$/),
    // Both also apply to the value of a subquery.
    (it) =>
      it.place === 'virtualColumn' &&
      (hasType(it, /^time$/) || show(it.operands).includes('+02:00')),
  ],
};

export type Difference = keyof typeof DIFFERENCES;

export function explain(mismatch: Mismatch): Difference | undefined {
  return (Object.keys(DIFFERENCES) as Difference[]).find((name) => DIFFERENCES[name](mismatch));
}

/** Whether the call applies an operator or a function, or assigns a value of another type. */
function computes({ aspect, name }: Mismatch): boolean {
  return aspect === 'fragments' || (aspect === 'expressions' && !CHOICES.includes(name));
}

function reachesNoRow({ name, real, rows }: Mismatch): boolean {
  return name === 'updateWhere'
    ? real.result === 0
    : name.startsWith('COALESCE') && !rows.includes(null);
}

function isRowCount(value: unknown): boolean {
  return /^\d+$/.test(String(value));
}

function withoutResults(mismatch: Mismatch): Mismatch {
  const { real, ours } = mismatch;
  return { ...mismatch, real: { ...real, result: 0 }, ours: { ...ours, result: 0 } };
}

function rejects({ ours }: Mismatch, message: RegExp): boolean {
  return message.test(ours.error?.message ?? '');
}

function hasType({ column }: Mismatch, type: RegExp): boolean {
  return type.test(typeof column.type === 'function' ? column.type.name : column.type);
}

function isText(mismatch: Mismatch): boolean {
  return hasType(mismatch, /String|char|text|uuid/);
}

function isFragment({ name }: Mismatch): boolean {
  return /^(?:fragment|rawOperator|joinCondition|subquery|deleteBelow)/.test(name);
}

function involves({ aspect, rows, operands }: Mismatch, text: RegExp): boolean {
  return [...(aspect === 'keys' ? [] : rows), ...operands].some((it) => text.test(String(it)));
}

/** Whether the outcomes are equal, except for the spelling of numbers and a relative error. */
function differsBy({ real, ours }: Mismatch, error: number): boolean {
  const [a = [], b = []] = [real, ours].map((it) => show(it).split(/(-?\d[\d.e+-]*)/));
  const isClose = (x: number, y: number): boolean =>
    Math.abs(x - y) <= error * Math.max(1, Math.abs(x));
  return (
    a.length === b.length && a.every((it, at) => it === b[at] || isClose(Number(it), Number(b[at])))
  );
}
