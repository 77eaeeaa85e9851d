/** Checks what a user has entered into the fields of an action. */
import { decodeWithoutLoss } from '@microcluster/nest/operator-input';
import { BadRequestException } from '@nestjs/common';
import type { ConsoleFile } from './decorators.js';
import type { FieldValue, PageField, SentFile, SentValue } from './pages.types.js';

const MAX_TEXT_LENGTH = 10_000;
/** What a browser's number field sends. */
const NUMBER = /^-?(?=\.?\d)\d{0,400}(?:\.\d{1,400})?(?:e[+-]?\d{1,3})?$/i;

/**
 * Rejects an action's input. The console shows the message beside the field.
 *
 * @example
 * throw new ConsoleFieldError('size', 'The pool has only 20 GiB left');
 */
export class ConsoleFieldError extends BadRequestException {
  /** @param field a key of the action's `fields` */
  constructor(
    readonly field: string,
    message: string,
  ) {
    super(message);
  }
}

export type Input = Record<string, FieldValue | bigint | ConsoleFile>;

/** @throws BadRequestException, which is a {@link ConsoleFieldError} for the first field with a problem */
export function parseInput(
  fields: readonly PageField[],
  given: Readonly<Record<string, SentValue>>,
): Input {
  const values = new Map(Object.entries(given));
  const input = new Map<string, Input[string]>();
  for (const field of fields) {
    const value =
      values.get(field.name) ?? field.default ?? (field.type === 'checkbox' ? false : '');
    values.delete(field.name);
    if (value === '' && !field.required) continue;
    const problem = value === '' ? 'is required' : inputProblem(field, value);
    if (problem !== undefined) throw new ConsoleFieldError(field.name, `${field.label} ${problem}`);
    input.set(field.name, decode(field, value));
  }
  const [unknown] = values.keys();
  if (unknown !== undefined) {
    throw new BadRequestException(`The action has no field "${unknown.slice(0, 100)}"`);
  }
  return Object.fromEntries(input);
}

/** Completes a sentence that starts with the field's label. Returns `undefined` if the value is valid. */
export function inputProblem(field: PageField, value: SentValue): string | undefined {
  const { type, choices, maxBytes = 0 } = field;
  const tooLarge = `must have at most ${maxBytes.toLocaleString('en')} bytes`;
  switch (type) {
    case 'number':
      return numberProblem(value);
    case 'checkbox':
      return typeof value === 'boolean' ? undefined : 'must be true or false';
    case 'select':
      return choices.some((choice) => choice === value)
        ? undefined
        : `must be one of: ${choices.join(', ')}`;
    case 'text':
    case 'password':
      return typeof value === 'string' && value.length <= MAX_TEXT_LENGTH
        ? undefined
        : `must be text of at most ${MAX_TEXT_LENGTH} characters`;
    case 'multiline':
      if (typeof value !== 'string') return 'must be text';
      return Buffer.byteLength(value) <= maxBytes ? undefined : tooLarge;
    case 'file':
      if (typeof value !== 'object') return 'must be a file';
      return Buffer.from(value.content, 'base64').length <= maxBytes ? undefined : tooLarge;
  }
}

function numberProblem(value: SentValue): string | undefined {
  if (typeof value === 'number') return undefined;
  if (typeof value !== 'string' || !NUMBER.test(value)) return 'must be a number';
  const isExact = digitsOf(String(numberOf(value))) === digitsOf(value);
  return isExact ? undefined : 'has more digits than a number can hold';
}

/** An integer that a `number` would round becomes a `bigint`. */
function numberOf(text: string): number | bigint {
  return /^-?\d+$/.test(text) && !Number.isSafeInteger(Number(text)) ? BigInt(text) : Number(text);
}

/** The significant digits. */
function digitsOf(text: string): string {
  return text
    .replace(/e.*/i, '')
    .replaceAll(/[-.]/g, '')
    .replaceAll(/^0+|0+$/g, '');
}

function decode(field: PageField, value: SentValue): Input[string] {
  if (typeof value === 'object') return fileOf(field, value);
  if (field.type === 'number' && typeof value === 'string') return numberOf(value);
  return field.type === 'multiline' ? withUnixLineBreaks(String(value)) : value;
}

function fileOf({ name: field, label }: PageField, { name, content }: SentFile): ConsoleFile {
  const bytes = Buffer.from(content, 'base64');
  const text = (): string => {
    try {
      return withUnixLineBreaks(decodeWithoutLoss(bytes, label));
    } catch (error) {
      throw new ConsoleFieldError(field, error instanceof Error ? error.message : String(error));
    }
  };
  return { name, bytes, text };
}

function withUnixLineBreaks(text: string): string {
  return text.replaceAll(/\r\n?/g, '\n');
}
