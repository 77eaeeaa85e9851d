/** Parses and writes JSON as Go does, with integers beyond 2^53 as `bigint`. */
import { randomUUID } from 'node:crypto';
import { InvalidValueError } from '../errors/invalid-value-error.js';

/**
 * Matches the start of a string, or a number with at least 16 leading digits. Group 2 is set if the number is not an
 * integer.
 */
const STRING_OR_LONG_NUMBER = /"|-?(\d{16,})([.eE])?/g;
/**
 * The number of digits in the largest 64-bit integer. The protocol has no longer values, and converting them would be
 * slow.
 */
const MAX_DIGITS = 20;

/**
 * Parses JSON. An integer of at most 20 digits that is not exactly representable as a `number` becomes a
 * `bigint`, everything else is as with `JSON.parse`.
 *
 * @throws InvalidValueError when the text is not JSON.
 */
export function parseJson(text: string): unknown {
  try {
    const value: unknown = JSON.parse(text);
    return /\d{16}/.test(text) ? reviveIntegers(text) : value;
  } catch (cause) {
    throw new InvalidValueError('The body is not valid JSON; send a complete JSON document.', {
      cause,
    });
  }
}

/** Whether arrays and objects are nested more than `depth` levels deep. It is fast even if the text is not JSON. */
export function isNestedDeeper(text: string, depth: number): boolean {
  let open = 0;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === '"') {
      at = endOfString(text, at + 1) - 1;
    } else if (character === '[' || character === '{') {
      open += 1;
      if (open > depth) return true;
    } else if (character === ']' || character === '}') {
      open -= 1;
    }
  }
  return false;
}

/** Options of {@link stringifyJson}. */
export interface JsonTextOptions {
  /** Write `<`, `>` and `&` as `\u003c`, `\u003e` and `\u0026`, as Go does by default. Default `false`. */
  readonly escapeHtml?: boolean;
}

/**
 * Writes compact JSON as Go's encoder does (protocol.md, "Envelope").
 *
 * A `bigint` becomes an integer of any length. As in Go, U+2028 and U+2029 are escaped and lone surrogates are
 * replaced. Otherwise it behaves like `JSON.stringify`, except that a top-level `undefined` becomes `null`.
 *
 * @throws TypeError for a cycle or a number that JSON cannot represent
 */
export function stringifyJson(value: unknown, options: JsonTextOptions = {}): string {
  const text = write(value, '', []) ?? 'null';
  return options.escapeHtml === true ? text.replace(/[<>&]/g, escapeUnicode) : text;
}

/** Parses valid JSON. Long integers pass through `JSON.parse` as marked strings. */
function reviveIntegers(text: string): unknown {
  const mark = randomUUID();
  const parts: string[] = [];
  let copied = 0;
  for (const { start, end } of longIntegers(text)) {
    parts.push(text.slice(copied, start), `"${mark}${text.slice(start, end)}"`);
    copied = end;
  }
  parts.push(text.slice(copied));
  return JSON.parse(parts.join(''), (_key, item: unknown) =>
    typeof item === 'string' && item.startsWith(mark) ? BigInt(item.slice(mark.length)) : item,
  );
}

/**
 * Finds the integers that a `number` cannot hold. It skips strings by scanning, because matching a long string with a
 * regular expression would overflow the stack.
 */
function* longIntegers(text: string): Generator<{ readonly start: number; readonly end: number }> {
  const pattern = new RegExp(STRING_OR_LONG_NUMBER);
  for (let match = pattern.exec(text); match !== null; match = pattern.exec(text)) {
    const [found, digits = '', fraction] = match;
    const { index: start } = match;
    const end = start + found.length;
    if (found === '"') {
      pattern.lastIndex = endOfString(text, end);
      continue;
    }
    // The tail of a fraction or an exponent, such as in 0.1234567890123456, is not an integer.
    const isInteger = fraction === undefined && !/[\d.eE+]/.test(text[start - 1] ?? '');
    if (!isInteger || digits.length > MAX_DIGITS || Number.isSafeInteger(Number(found))) continue;
    yield { start, end };
  }
}

/** The offset after the string whose content starts at `from`. */
function endOfString(text: string, from: number): number {
  let quote = text.indexOf('"', from);
  while (quote !== -1 && isEscaped(text, quote)) quote = text.indexOf('"', quote + 1);
  return quote === -1 ? text.length : quote + 1;
}

/** Whether an odd number of backslashes precedes `at`. */
function isEscaped(text: string, at: number): boolean {
  let first = at;
  while (text[first - 1] === '\\') first -= 1;
  return (at - first) % 2 === 1;
}

function write(input: unknown, key: string, parents: object[]): string | undefined {
  const value = unwrap(input, key);
  switch (typeof value) {
    case 'string':
      return quote(value);
    case 'number':
      if (!Number.isFinite(value)) {
        throw new TypeError(`JSON cannot represent the number ${value} at "${key}"`);
      }
      return String(value);
    case 'bigint':
      return value.toString();
    case 'boolean':
      return String(value);
    case 'object':
      return value === null ? 'null' : writeObject(value, key, parents);
    default:
      return undefined;
  }
}

/** Applies `toJSON`, which `Date` and many library objects have. `bigint` has none. */
function unwrap(value: unknown, key: string): unknown {
  if (typeof value !== 'object' || value === null || !('toJSON' in value)) return value;
  return typeof value.toJSON === 'function' ? Reflect.apply(value.toJSON, value, [key]) : value;
}

function writeObject(value: object, key: string, parents: object[]): string {
  if (parents.includes(value)) {
    throw new TypeError(`A value that contains itself (at "${key}") cannot be written as JSON`);
  }
  parents.push(value);
  const text = Array.isArray(value) ? writeItems(value, parents) : writeEntries(value, parents);
  parents.pop();
  return text;
}

function writeItems(items: readonly unknown[], parents: object[]): string {
  let text = '';
  for (let at = 0; at < items.length; at += 1) {
    text += `${at === 0 ? '[' : ','}${write(items[at], String(at), parents) ?? 'null'}`;
  }
  return text === '' ? '[]' : `${text}]`;
}

function writeEntries(value: object, parents: object[]): string {
  let text = '';
  for (const name of Object.keys(value)) {
    const item = write(Reflect.get(value, name), name, parents);
    if (item !== undefined) text += `${text === '' ? '{' : ','}${quote(name)}:${item}`;
  }
  return text === '' ? '{}' : `${text}}`;
}

/** The characters that may need different output than `JSON.stringify` produces: surrogates, U+2028 and U+2029. */
const NEEDS_GO_ESCAPING = /[\u2028\u2029\ud800-\udfff]/;

function quote(text: string): string {
  if (!NEEDS_GO_ESCAPING.test(text)) return JSON.stringify(text);
  return JSON.stringify(text.replace(/\p{Surrogate}/gu, '\ufffd')).replace(
    /[\u2028\u2029]/g,
    escapeUnicode,
  );
}

function escapeUnicode(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
