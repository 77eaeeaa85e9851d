/** The conversions of text, bytes, enums, uuids and network addresses. */
import { isIP, SocketAddress } from 'node:net';
import { raiseInvalid } from '../value-errors.js';
import {
  checked,
  type Declaration,
  needs,
  parameterText,
  type ValueType,
  valueType,
} from '../value-type.js';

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
    encodeSql({ value }) {
      if (length === undefined) return value;
      const trimmed = `rtrim(${value})`;
      const size = `length(${countsBytes ? `CAST(${trimmed} AS blob)` : trimmed})`;
      const stored = type === 'char' ? trimmed : `substr(${value}, 1, ${length})`;
      return checked(`${size} <= ${length}`, stored, tooLong);
    },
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
  const tooLong = needs(column, `at most ${length} bytes`, 'length');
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
      if (bytes.length > length) return tooLong;
      return type === 'binary' ? Buffer.concat([bytes], length) : bytes;
    },
    operand,
    driverValue: (stored) => (typeof stored === 'string' ? Buffer.from(stored) : stored),
    encodeSql({ value }) {
      // Cast the value, because SQLite's `||` returns text, even for two blobs.
      const bytes = `CAST(${value} AS blob)`;
      if (length === Infinity) return bytes;
      const padded = `substr(CAST(${value} || zeroblob(${length}) AS blob), 1, ${length})`;
      return checked(`length(${bytes}) <= ${length}`, type === 'binary' ? padded : bytes, tooLong);
    },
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
    encodeSql({ value }) {
      // MySQL would read a number as the position of a member.
      const key =
        database === 'mysql'
          ? `iif(typeof(${value}) = 'text', lower(rtrim(${value})), NULL)`
          : `${value} || ''`;
      const cases = [...byKey].map(
        ([text, it]) => `WHEN ${hexText(text)} THEN ${hexText(String(it))}`,
      );
      return `CASE ${key} ${cases.join(' ')} ELSE ${raiseInvalid(invalid)} END`;
    },
    isUnordered: database === 'postgres',
  });
}

/** TypeORM replaces parameter names even inside string literals. */
function hexText(text: string): string {
  return `CAST(x'${Buffer.from(text).toString('hex')}' AS text)`;
}

const UUID_GLOB = [8, 4, 4, 4, 12].map((digits) => '[0-9a-f]'.repeat(digits)).join('-');

export function uuidType(column: Declaration): ValueType {
  if (column.database === 'mysql') return textType({ ...column, type: 'varchar' });
  return valueType(column, {
    encode(value) {
      const text = parameterText(value, column)?.replace(/^\{(.*)\}$/, '$1') ?? '';
      if (!/^[\da-f]{4}(?:-?[\da-f]{4}){7}$/i.test(text)) return needs(column, 'a UUID');
      const digits = text.replaceAll('-', '').toLowerCase();
      return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
    },
    encodeSql: ({ value }) =>
      checked(
        `lower(${value}) GLOB '${UUID_GLOB}'`,
        `lower(${value})`,
        needs(column, 'a UUID with hyphens'),
      ),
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
