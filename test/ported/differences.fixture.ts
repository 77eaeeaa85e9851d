/** Every difference that the tests tolerate. Each is a row of "Remaining differences" in docs/reference/typeorm.md. */
import { type Mismatch, show } from './comparison.fixture.js';

/** Only the examples make such calls. */
const notGenerated = (): boolean => false;

const DIFFERENCES = {
  // We reject the call.
  'rare spellings': (it) =>
    rejects(it, /column \S+ needs|NUL character|cannot be sent/) &&
    // MySQL checks a value only when a row gets it.
    (it.isUnusual === true ||
      (it.name === 'updateWhere' &&
        it.real.result === 0 &&
        rejects(it, /needs .*(?:from|below|range|at most|valid date)/))),
  digits: (it) =>
    rejects(it, /15 significant digits|to 9223372036854775807|integer overflow/) &&
    /[\d.]{16}/.test(
      show([
        it.operands,
        (it.aspect === 'arithmetic' || it.aspect === 'expressions') && [it.rows, it.real],
      ]),
    ),
  'unsupported operations': (it) =>
    (it.name === 'jsonContains' && rejects(it, /JsonContains/)) ||
    (hasType(it, /^set$/) && rejects(it, /Like\(\) on/)) ||
    (hasType(it, /^simple-/) && it.name === 'equalDocument' && rejects(it, /convert it first/)) ||
    (rejects(it, /by order/) &&
      (it.column.array === true ||
        hasType(it, /^(?:inet|cidr|timetz|time with time zone)$/) ||
        (hasType(it, /enum/) && isFragment(it)))),

  // We give another result.
  'SQL text': (it) =>
    it.name === 'add' &&
    (it.isUnusual === true || /^value .* out of range/.test(it.real.error?.message ?? '')),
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
    if (it.aspect !== 'equality') return it.aspect === 'order' || it.aspect === 'keys';
    return (
      !it.ours.error &&
      (it.operands.includes('emile') || (isFragment(it) && /\P{ASCII}/u.test(show(it.operands))))
    );
  },
  'MySQL text comparison'(it) {
    if (it.server !== 'mysql' || it.aspect === 'storage' || it.aspect === 'patterns') return false;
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
    // MySQL ignores the offset of a time in IN and BETWEEN, and compares the MIN() of a time as text.
    (it) => /^in$|In$|between|softDelete/i.test(it.name) && show(it.operands).includes('+02:00'),
    (it) => it.name === 'havingMin' && hasType(it, /^time$/),
  ],
};

export type Difference = keyof typeof DIFFERENCES;

export function explain(mismatch: Mismatch): Difference | undefined {
  return (Object.keys(DIFFERENCES) as Difference[]).find((name) => DIFFERENCES[name](mismatch));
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
