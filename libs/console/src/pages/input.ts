/** Checks what a user has entered into the fields of an action. */
import { BadRequestException } from '@nestjs/common';
import type { FieldValue, PageField } from './pages.types.js';

const MAX_TEXT_LENGTH = 10_000;

/** @throws BadRequestException that names the first field with a problem */
export function parseInput(
  fields: readonly PageField[],
  given: Readonly<Record<string, FieldValue>>,
): Record<string, FieldValue> {
  const values = new Map(Object.entries(given));
  const input = new Map<string, FieldValue>();
  for (const field of fields) {
    const value =
      values.get(field.name) ?? field.default ?? (field.type === 'checkbox' ? false : '');
    values.delete(field.name);
    if (value === '' && !field.required) continue;
    const problem = value === '' ? 'is required' : inputProblem(field, value);
    if (problem !== undefined) throw new BadRequestException(`${field.label} ${problem}`);
    input.set(field.name, value);
  }
  const [unknown] = values.keys();
  if (unknown !== undefined) {
    throw new BadRequestException(`The action has no field "${unknown.slice(0, 100)}"`);
  }
  return Object.fromEntries(input);
}

/** Completes a sentence that starts with the field's label. Returns `undefined` if the value is valid. */
export function inputProblem({ type, choices }: PageField, value: FieldValue): string | undefined {
  switch (type) {
    case 'number':
      return typeof value === 'number' ? undefined : 'must be a number';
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
  }
}
