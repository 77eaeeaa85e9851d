/**
 * SQL conditions for the values that keep their meaning when a column changes its format. A value must have the form
 * that the application writes, because queries would not find any other. SQLite's conversion to the new type counts.
 */
import { quoteText } from '../../sql/sql-literals.js';

export interface FormatRule {
  /** Completes "Each value must be". */
  readonly expected: string;
  /** @param v SQL for a value that is not NULL, without an affinity or a collation */
  holds(v: string): string;
}

const SAFE_RANGE = `BETWEEN ${Number.MIN_SAFE_INTEGER} AND ${Number.MAX_SAFE_INTEGER}`;
const UUID = [8, 4, 4, 4, 12].map((digits) => '[0-9a-f]'.repeat(digits)).join('-');
const JSON_FORMAT = /json$|\[\]$/;
const NUMERIC_FORMAT = /^(?:integer|bigint|number|float|decimal\(\d+\))$/;

/** A storage class without a condition is rejected. */
function byClass(v: string, conditions: Readonly<Record<string, string>>): string {
  const cases = Object.entries(conditions).map(([name, sql]) => `WHEN '${name}' THEN ${sql}`);
  return `CASE typeof(${v}) ${cases.join(' ')} ELSE 0 END`;
}

/** SQLite turns a REAL into text with only 15 digits. */
function survivesAsText(v: string): string {
  return `CAST(CAST(${v} AS text) AS real) = ${v}`;
}

function isInteger(v: string): string {
  const text = `CAST(CAST(${v} AS integer) AS text) = ${v}`;
  return byClass(v, { integer: '1', real: `CAST(${v} AS integer) = ${v}`, text });
}

/** Text must print as itself, which rules out exponents, leading zeros and excess digits. */
function isNumber(v: string): string {
  const places = `length(${v}) - instr(${v} || '.', '.')`;
  const fraction = `printf('%!.*f', ${places}, CAST(${v} AS real))`;
  const trimmed = (text: string): string => `rtrim(${text}, '0')`;
  const isSafeInteger = `${isInteger(v)} AND CAST(${v} AS integer) ${SAFE_RANGE}`;
  const isFraction = `${v} GLOB '*[0-9].[0-9]*' AND ${trimmed(fraction)} = ${trimmed(v)}`;
  return byClass(v, {
    integer: isSafeInteger,
    real: '1',
    text: `${isSafeInteger} OR ${isFraction}`,
  });
}

function hasDigits(v: string, digits: number): string {
  return `CAST(printf('%.${digits}g', ${v}) AS real) = CAST(${v} AS real)`;
}

/** The modifier makes SQLite normalize a day that the month lacks. */
function isDate(v: string): string {
  return `date(${v}, '+0 days') = ${v}`;
}

/** The type of a JSON value, and NULL for any other value. */
function jsonType(v: string): string {
  return `CASE WHEN typeof(${v}) = 'text' AND json_valid(${v}) THEN json_type(${v}) END`;
}

const TEXT: FormatRule = {
  expected: 'text, or a number with at most 15 digits',
  holds: (v) => byClass(v, { text: '1', integer: '1', real: survivesAsText(v) }),
};

const JSON_VALUE: FormatRule = {
  expected: 'valid JSON, other than null or a number with an exponent or more than 15 digits',
  holds: (v) =>
    `${jsonType(v)} IN ('object', 'array', 'text', 'true', 'false') OR ` +
    `${isNumber(v)} AND ${TEXT.holds(v)}`,
};

const RULES: ReadonlyMap<string, FormatRule> = new Map(
  Object.entries<FormatRule>({
    text: TEXT,
    'simple-array': TEXT,
    json: JSON_VALUE,
    'simple-json': JSON_VALUE,
    uuid: {
      expected: 'a UUID in lower case',
      holds: (v) => byClass(v, { text: `${v} GLOB '${UUID}'` }),
    },
    bigint: { expected: 'a 64-bit integer in plain digits', holds: isInteger },
    integer: {
      expected: 'an integer in plain digits that a JavaScript number can hold',
      holds: (v) => `${isInteger(v)} AND CAST(${v} AS integer) ${SAFE_RANGE}`,
    },
    number: {
      expected: 'a number in plain digits that a JavaScript number can hold',
      holds: isNumber,
    },
    float: {
      expected: 'a number with at most 6 digits',
      holds: (v) => `${isNumber(v)} AND ${hasDigits(v, 6)}`,
    },
    boolean: { expected: '0 or 1', holds: (v) => `${v} IN (0, 1, '0', '1')` },
    blob: { expected: 'a blob', holds: (v) => byClass(v, { blob: '1' }) },
    date: { expected: 'a date such as 2026-01-31', holds: (v) => byClass(v, { text: isDate(v) }) },
    time: {
      expected: 'a time such as 12:00:00',
      holds: (v) => byClass(v, { text: `time(${v}) = substr(${v}, 1, 8)` }),
    },
    datetime: {
      expected: 'a time such as 2026-01-31 12:00:00.000, in UTC or with a zone',
      holds: (v) =>
        byClass(v, {
          text:
            `${isDate(`substr(${v}, 1, 10)`)} AND datetime(${v}) NOT NULL AND ` +
            `${v} NOT GLOB '*.[0-9][0-9][0-9]*[1-9]'`,
        }),
    },
  }),
);

/** No value satisfies the rule of a format that we cannot check. */
function ruleOf(format: string): FormatRule {
  if (format.endsWith('[]')) return arrayRule(format.slice(0, -2));
  const scale = scaleOf(format);
  if (scale === undefined) {
    return (
      RULES.get(format) ?? {
        expected: 'NULL, because that format cannot be verified',
        holds: () => '0',
      }
    );
  }
  return {
    expected: `a number with at most 15 digits, and at most ${scale} after the point`,
    holds: (v) =>
      `${isNumber(v)} AND ${hasDigits(v, 15)} AND round(${v}, ${scale}) = CAST(${v} AS real)`,
  };
}

export function scaleOf(format: string): number | undefined {
  const digits = /^decimal\((\d+)\)$/.exec(format)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

function arrayRule(format: string): FormatRule {
  const element = ruleOf(format);
  const isNumeric = NUMERIC_FORMAT.test(format) && format !== 'bigint';
  const types =
    format === 'boolean' ? ['true', 'false'] : isNumeric ? ['integer', 'real'] : ['text'];
  const isValid = `e.type IN ('${types.join("', '")}') AND (${element.holds('(+e.atom)')})`;
  return {
    expected: `a JSON array of ${format === 'boolean' ? 'booleans' : isNumeric ? 'numbers' : 'strings'}${format === 'text' || format === 'boolean' ? '' : `, each ${element.expected}`}`,
    holds: (v) =>
      `CASE ${jsonType(v)} WHEN 'array' THEN NOT EXISTS (SELECT 1 FROM json_tree(${v}) AS e ` +
      `WHERE e.type NOT IN ('array', 'null') AND (${isValid}) IS NOT TRUE) END`,
  };
}

/** Names the format of an enum array, such as `text[] in (a,b)`. No member may contain the `->` of a change. */
export function withMembers(base: string, members: readonly string[]): string {
  const escaped = members.map((it) => it.replaceAll(/[%,>]/g, encodeURIComponent));
  return `${base} in (${escaped.sort().join()})`;
}

/** The inverse of {@link withMembers}. Any other format has no members. */
export function splitFormat(format: string): { base: string; members: string[] | undefined } {
  const [, base = format, list] = /^(\S+) in \((.*)\)$/s.exec(format) ?? [];
  return { base, members: list?.split(',').map(decodeURIComponent) };
}

/** The values that are valid in `to`, and mean the same there as in `from`. */
export function conversionRule(from: string, to: string): FormatRule {
  const [old, { base, members }] = [splitFormat(from).base, splitFormat(to)];
  if (members === undefined) return baseRule(old, base);
  const rule = old === base ? ruleOf(base) : baseRule(old, base);
  const list = members.map(quoteText).join(', ');
  const asJson = (v: string): string =>
    base === 'simple-array'
      ? `'[' || replace(json_quote(nullif(${v} || '', '')), ',', '","') || ']'`
      : v;
  return {
    expected: `${rule.expected}, with no other elements than ${list}`,
    holds: (v) =>
      `CASE WHEN ${rule.holds(v)} THEN NOT EXISTS ` +
      `(SELECT 1 FROM json_tree(${asJson(v)}) AS e WHERE e.atom NOT IN (${list})) END`,
  };
}

function baseRule(from: string, to: string): FormatRule {
  const [target, excluded] = [ruleOf(to), reinterpreted(from, to)];
  if (excluded === undefined) return target;
  return {
    expected: `${target.expected}, but not ${excluded.expected}`,
    holds: (v) => `(${target.holds(v)}) AND (${excluded.holds(v)}) IS NOT TRUE`,
  };
}

/**
 * The values that are valid in both formats, but mean something else in each. A value that is not valid in `from` has
 * already been converted by the migration.
 */
function reinterpreted(from: string, to: string): FormatRule | undefined {
  if (from === 'boolean' && !NUMERIC_FORMAT.test(to)) {
    return {
      expected: 'the 0 or 1 that stands for a boolean',
      holds: (v) => `typeof(${v}) = 'integer'`,
    };
  }
  if (from === 'float') {
    return {
      expected: 'one whose stored form has the rounding error of single precision',
      holds: (v) => `NOT ${hasDigits(v, 9)}`,
    };
  }
  if (from === 'simple-array' && JSON_FORMAT.test(to)) {
    return {
      expected: 'a list that is not a JSON array yet',
      holds: (v) => `${jsonType(v)} IS NOT 'array'`,
    };
  }
  if (!JSON_FORMAT.test(from)) {
    if (from !== 'simple-array' && to !== 'simple-array') return undefined;
    return {
      expected: 'one with a comma, which only simple-array splits at',
      holds: (v) => `instr(${v}, ',') > 0`,
    };
  }
  if (JSON_FORMAT.test(to)) return undefined;
  // An application can parse an object itself, but would take a string's quotes or a list for the value.
  const types =
    from.endsWith('[]') || to === 'simple-array' ? ['text', 'array', 'object'] : ['text'];
  return {
    expected: types.length === 1 ? 'a JSON string in quotes' : 'a JSON string, array or object',
    holds: (v) => `${jsonType(v)} IN ('null', '${types.join("', '")}')`,
  };
}
