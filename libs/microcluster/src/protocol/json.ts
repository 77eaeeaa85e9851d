/** Parses and writes JSON as Go does, with integers beyond 2^53 as `bigint`. */
import { InvalidValueError } from '../errors/invalid-value-error.js';

/** No 64-bit integer has more than 20 digits. The protocol has no longer values, and converting them would be slow. */
const INTEGER = /^-?\d{1,20}$/;

/**
 * Parses JSON. An integer of at most 20 digits that is not exactly representable as a `number` becomes a
 * `bigint`, everything else is as with `JSON.parse`.
 *
 * @throws InvalidValueError when the text is not JSON.
 */
export function parseJson(text: string): unknown {
  try {
    // Use the slow reviver only for long integers. Shorter ones are exact.
    return JSON.parse(text, /\d{16}/.test(text) ? reviveInteger : undefined);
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

function reviveInteger(_key: string, value: unknown, { source = '' } = {}): unknown {
  return !Number.isSafeInteger(value) && INTEGER.test(source) ? BigInt(source) : value;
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
