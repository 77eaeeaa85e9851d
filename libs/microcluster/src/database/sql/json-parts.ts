/** Writes JSON with long values in parts, because their escaped text can be many times as large. */
import { StringDecoder } from 'node:string_decoder';
import { stringifyJson } from '../../protocol/json.js';

/** Receives the text of a response. */
export interface ResultOutput {
  write(text: string): Promise<void>;
  /** Discards everything that was written. */
  clear(): Promise<void>;
}

/** In bytes or characters. Short strings are collected by V8's cheap young generation. */
const PART_LENGTH = 16 * 1024;

/** The JSON of one value: complete, or in parts. */
export type JsonText = string | Iterable<string>;

/** The text of `bytes` in parts, none of which ends inside a character. */
export function* decodedParts(bytes: Uint8Array, encoding: 'utf8' | 'hex'): Generator<string> {
  const decoder = new StringDecoder(encoding);
  for (let at = 0; at < bytes.length; at += PART_LENGTH) {
    yield decoder.write(bytes.subarray(at, at + PART_LENGTH));
  }
  yield decoder.end();
}

/** Splits `text`, but never a surrogate pair. */
export function* textParts(text: string): Generator<string> {
  for (let start = 0; start < text.length;) {
    const last = start + PART_LENGTH;
    const end = last + ((text.codePointAt(last) ?? 0) > 0xffff ? 2 : 1);
    yield text.slice(start, end);
    start = end;
  }
}

/** The contents of a JSON string, without its quotes. */
export function* escapedParts(text: string | Uint8Array): Generator<string> {
  const parts = typeof text === 'string' ? textParts(text) : decodedParts(text, 'utf8');
  for (const part of parts) yield stringifyJson(part).slice(1, -1);
}

/** A JSON string. Bytes are decoded as UTF-8. */
export function jsonString(text: string | Buffer): JsonText {
  if (text.length <= PART_LENGTH) return stringifyJson(text.toString());
  return enclosed('"', escapedParts(text), '"');
}

export function* enclosed(
  before: string,
  parts: Iterable<string>,
  after: string,
): Generator<string> {
  yield before;
  yield* parts;
  yield after;
}

/** Writes `before`, an array of `items`, and `after`. */
export async function writeArray(
  output: ResultOutput,
  before: string,
  items: readonly JsonText[],
  after = '',
): Promise<void> {
  let text = `${before}[`;
  for (const [at, item] of items.entries()) {
    if (at > 0) text += ',';
    if (typeof item === 'string') {
      text += item;
      continue;
    }
    await output.write(text);
    text = '';
    for (const part of item) await output.write(part);
  }
  await output.write(`${text}]${after}`);
}
