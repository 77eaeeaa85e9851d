/** The conversions of JSON, and of the types that TypeORM or a transformer serializes. */
import {
  checked,
  type Declaration,
  needs,
  parameterText,
  type ValueType,
  valueType,
} from '../value-type.js';
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { rulesOf } from '../value-rules.js';

export function jsonType(column: Declaration): ValueType {
  const { database, type } = column;
  const keepsText = database === 'postgres' && type === 'json';
  const encode = (value: unknown): unknown => {
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    if (parseJson(text) === undefined) return needs(column, 'valid JSON');
    if (type === 'jsonb' && text.replaceAll('\\\\', '').includes('\\u0000')) {
      return needs(column, 'JSON without NUL characters');
    }
    return keepsText ? text : withSortedKeys(text);
  };
  const decode = (stored: unknown): unknown => {
    const value = parseJson(stored, database === 'mysql' ? keepDigits : undefined);
    return value === undefined ? stored : value;
  };
  return valueType(column, {
    encode,
    operand(value) {
      if (keepsText) return needs(column, "the type 'jsonb' to be compared");
      // MySQL does not parse a string that is compared with JSON.
      return encode(database === 'mysql' ? JSON.stringify(value) : value);
    },
    driverValue(stored) {
      // A string that is valid JSON itself stays quoted, because `decode()` would parse it again.
      const value = decode(stored);
      return parseJson(value) === undefined ? value : stored;
    },
    decode,
    encodeSql({ value }) {
      const advice = 'valid JSON text without NUL characters; wrap a single value in json_quote()';
      const isValid = `typeof(${value}) != 'blob' AND json_valid(${value}) AND NOT instr(replace(${value}, '\\\\', ''), '\\u0000')`;
      return checked(isValid, keepsText ? value : sortedKeysSql(value), needs(column, advice));
    },
    isUnordered: true,
  });
}

/** Like mysql2, returns a large integer as a string. */
function keepDigits(_: string, value: unknown, { source = '' } = {}): unknown {
  return !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? source : value;
}

/** @returns undefined unless the value is valid JSON text */
function parseJson(text: unknown, reviver?: typeof keepDigits): unknown {
  try {
    if (typeof text !== 'string') return undefined;
    // Use the slow reviver only for long integers. Shorter ones are exact.
    return JSON.parse(text, reviver && /\d{16}/.test(text) ? reviver : undefined);
  } catch {
    return undefined;
  }
}

const JSON_SCALAR = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Both databases sort keys by length, and then by bytes. Numbers are parsed as tagged strings, to keep all digits. */
function withSortedKeys(json: string): string {
  const tagged = json.replace(JSON_SCALAR, (it) =>
    it[0] === '"' ? `"s${it.slice(1)}` : `"n${it}"`,
  );
  return formatTagged(JSON.parse(tagged));
}

function formatTagged(value: unknown): string {
  if (typeof value === 'string') {
    return value.startsWith('n') ? value.slice(1) : JSON.stringify(value.slice(1));
  }
  if (typeof value !== 'object' || value === null) return String(value);
  if (Array.isArray(value)) return `[${value.map(formatTagged).join(',')}]`;
  const entries = Object.entries(value)
    .map((entry) => ({ key: Buffer.from(entry[0]), text: entry.map(formatTagged).join(':') }))
    .toSorted((a, b) => a.key.length - b.key.length || a.key.compare(b.key));
  return `{${entries.map(({ text }) => text).join(',')}}`;
}

/**
 * The equivalent of {@link withSortedKeys} in SQL. It lists every value with a position that sorts after that of its
 * parent, and joins the pieces. The character 1, which JSON text never contains, stands for a comma that may be omitted.
 */
function sortedKeysSql(json: string): string {
  const isNested = "node.type IN ('object', 'array')";
  // The text of a number can have more digits than a float. A path cannot name every key.
  const digits = `coalesce(iif(instr(key, '"'), NULL, node.text -> fullkey), printf('%!.17g', atom))`;
  const nodes = `
    SELECT '', '', json(${json}), json_type(${json})
    UNION ALL SELECT
      position || printf('%08x', iif(node.type = 'array', key, length(CAST(key AS blob)))) || hex(key),
      char(1) || iif(node.type = 'array', '', json_quote(key) || ':'),
      CASE WHEN child.type IN ('true', 'false') THEN child.type WHEN typeof(atom) = 'real' THEN ${digits}
        ELSE json_quote(value) END,
      child.type
    FROM node, json_each(node.text) child WHERE ${isNested}`;
  const pieces = `
    SELECT position, label || iif(${isNested}, substr(text, 1, 1), text) AS piece FROM node
    UNION ALL SELECT position || '~', substr(text, -1) FROM node WHERE ${isNested} ORDER BY 1`;
  const joined =
    "replace(replace(group_concat(piece, ''), '[' || char(1), '['), '{' || char(1), '{')";
  return `(WITH RECURSIVE node(position, label, text, type) AS (${nodes}) SELECT replace(${joined}, char(1), ',') FROM (${pieces}))`;
}

/**
 * Only the values that SQL assigns to a serialized column need a conversion.
 *
 * @returns undefined for one of SQLite's own types
 */
export function serializedType(column: ColumnMetadata): ValueType | undefined {
  const { entityMetadata: entity, isArray } = column;
  const type = String(column.type);
  const database = rulesOf(entity.dataSource).dialect;
  if (!isArray && !type.startsWith('simple-')) return undefined;
  const declaration = {
    database,
    name: `${entity.name}.${column.propertyPath}`,
    type: `serialized ${type}${isArray ? '[]' : ''}`,
  };
  if (!type.includes('json')) {
    // The original database parses the text of an array.
    const isText = type === 'simple-array' && !isArray;
    return valueType(declaration, {
      encode: (value) => value,
      ...(isText && { encodeSql: ({ value }) => value }),
    });
  }
  // Reject invalid JSON, or TypeORM could not read the table.
  const invalid = needs(declaration, isArray ? 'the text of a JSON array' : 'valid JSON text');
  return valueType(declaration, {
    encode(value) {
      const text = parameterText(value, declaration);
      const parsed = parseJson(text);
      return (isArray ? Array.isArray(parsed) : parsed !== undefined) ? text : invalid;
    },
    encodeSql({ value }) {
      const isValid = `json_valid(${value})${isArray ? ` AND json_type(${value}) = 'array'` : ''}`;
      return checked(isValid, value, invalid);
    },
  });
}
