/** The conversions of text, bytes, enums, uuids, network addresses and JSON. */
import { isIP, SocketAddress } from 'node:net';
import {
  checked,
  type Declaration,
  needs,
  parameterText,
  type ValueType,
  valueType,
} from './value-type.js';

/** The length of a `char` or `varchar` counts characters, and that of MySQL's text types counts bytes. */
export function textType(column: Declaration): ValueType {
  const { database, type, length } = column;
  const countsBytes = type !== 'char' && type !== 'varchar';
  const isPadded = type === 'char' && database === 'postgres';
  const tooLong = needs(
    column,
    `at most ${length} ${countsBytes ? 'bytes' : 'characters'}`,
    'length',
  );
  const sizeOf = countsBytes ? (text: string): number => Buffer.byteLength(text) : countCharacters;
  return valueType(column, {
    encode(value) {
      const text = parameterText(value, column);
      if (text === undefined) return needs(column, 'a string');
      if (length === undefined) return text;
      // Spaces beyond the length are dropped without an error.
      const trimmed = trimSpaces(text);
      const room = length - sizeOf(trimmed);
      if (room < 0) return tooLong;
      return type === 'char' ? trimmed : text.slice(0, trimmed.length + room);
    },
    operand(value) {
      const text = parameterText(value, column);
      if (text === undefined) return needs(column, 'a string');
      return isPadded ? trimSpaces(text) : text;
    },
    driverValue(stored) {
      if (!isPadded || typeof stored !== 'string') return stored;
      return stored + ' '.repeat(Math.max(0, (length ?? 0) - countCharacters(stored)));
    },
    ...(length !== undefined && {
      encodeSql({ value }) {
        const trimmed = `rtrim(${value})`;
        const size = `length(${countsBytes ? `CAST(${trimmed} AS blob)` : trimmed})`;
        const stored = type === 'char' ? trimmed : `substr(${value}, 1, ${length})`;
        return checked(`${size} <= ${length}`, stored, tooLong);
      },
    }),
  });
}

function countCharacters(text: string): number {
  return text.replaceAll(/[\u{10000}-\u{10FFFF}]/gu, '.').length;
}

function trimSpaces(text: string): string {
  let end = text.length;
  while (text[end - 1] === ' ') end -= 1;
  return text.slice(0, end);
}

export function bytesType(column: Declaration): ValueType {
  const { database, type, length = Infinity } = column;
  const operand = (value: unknown): unknown => {
    if (value instanceof Uint8Array) return value;
    if (typeof value !== 'string') return needs(column, 'a Buffer');
    if (database === 'mysql' || !value.includes('\\')) return Buffer.from(value);
    const isHex = /^\\x[\da-fA-F]*$/.test(value) && value.length % 2 === 0;
    return isHex ? Buffer.from(value.slice(2), 'hex') : needs(column, 'a Buffer');
  };
  return valueType(column, {
    encode(value) {
      const bytes = operand(value);
      if (!(bytes instanceof Uint8Array)) return bytes;
      if (bytes.length > length) return needs(column, `at most ${length} bytes`, 'length');
      return type === 'binary' ? Buffer.concat([bytes], length) : bytes;
    },
    operand,
    driverValue: (stored) => (typeof stored === 'string' ? Buffer.from(stored) : stored),
  });
}

export function enumType(column: Declaration): ValueType {
  const { database, members } = column;
  // With `enumName` alone, the members are unknown.
  if (members === undefined) return { ...textType(column), isUnordered: true };
  const keyOf = (value: unknown): string =>
    database === 'mysql' ? trimSpaces(String(value)).toLowerCase() : String(value);
  const byKey = new Map(members.map((member) => [keyOf(member), member]));
  const byText = new Map(members.map((member) => [String(member), member]));
  const find = (value: unknown): string | undefined =>
    (byText.get(String(value)) ?? byKey.get(keyOf(value)))?.toString();
  const invalid = needs(column, `one of: ${members.join(', ')}`, 'enum');
  return valueType(column, {
    encode: (value) => find(value) ?? invalid,
    operand(value) {
      if (database === 'postgres') return find(value) ?? invalid;
      // MySQL reads a number as the position of a member.
      return typeof value === 'number' ? String(members[value - 1] ?? '') : value;
    },
    decode: (stored) => byText.get(String(stored)) ?? stored,
    isUnordered: database === 'postgres',
  });
}

export function uuidType(column: Declaration): ValueType {
  if (column.database === 'mysql') return textType({ ...column, type: 'varchar' });
  return valueType(column, {
    encode(value) {
      const text = parameterText(value, column)?.replace(/^\{(.*)\}$/, '$1') ?? '';
      if (!/^[\da-f]{4}(?:-?[\da-f]{4}){7}$/i.test(text)) return needs(column, 'a UUID');
      const digits = text.replaceAll('-', '').toLowerCase();
      return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
    },
  });
}

export function ipAddressType(column: Declaration): ValueType {
  return valueType(column, {
    encode(value) {
      const text = parameterText(value, column) ?? '';
      const [, given = '', prefix] = /^([\da-f.:]+)(?:\/(\d+))?$/i.exec(text) ?? [];
      const [family, size] = isIP(given) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
      const bits = Number(prefix ?? size);
      if (isIP(given) === 0 || bits > size) return needs(column, 'an IP address');
      const { address } = new SocketAddress({ address: given, family });
      if (column.type === 'cidr' && lastBits(address, size - bits) !== 0n) {
        return needs(column, 'a network address without host bits, such as 10.0.0.0/8');
      }
      return bits === size && column.type !== 'cidr' ? address : `${address}/${bits}`;
    },
    isUnordered: true,
  });
}

function lastBits(address: string, count: number): bigint {
  // A URL writes the IPv4 part of an IPv6 address in hex.
  const { hostname } = new URL(`http://[${isIP(address) === 4 ? '::' : ''}${address}]`);
  const [head = '', tail = ''] = hostname
    .slice(1, -1)
    .split('::')
    .map((half) =>
      half
        .split(':')
        .map((group) => group.padStart(4, '0'))
        .join(''),
    );
  return BigInt.asUintN(count, BigInt(`0x${head}${tail.padStart(32 - head.length, '0')}`));
}

export function macAddressType(column: Declaration): ValueType {
  const size = column.type === 'macaddr8' ? 8 : 6;
  return valueType(column, {
    encode(value) {
      const digits = parameterText(value, column)?.replaceAll(/[-:.]/g, '').toLowerCase() ?? '';
      const isValid = digits.length === size * 2 && /^[\da-f]+$/.test(digits);
      return isValid
        ? digits.replaceAll(/..(?!$)/g, '$&:')
        : needs(column, `a MAC address of ${size} bytes`);
    },
  });
}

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
    isUnordered: true,
  });
}

/** Like mysql2, returns a large integer as a string. Node passes the source text from version 22 on. */
function keepDigits(_: string, value: unknown, { source = '' } = {}): unknown {
  return !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? source : value;
}

function parseJson(text: unknown, reviver?: typeof keepDigits): unknown {
  try {
    if (typeof text !== 'string') return undefined;
    // A reviver is slow, and a shorter integer is exact.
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
