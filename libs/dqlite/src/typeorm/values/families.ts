/** Groups the column types that can be compared with each other. */
import type { ValueType } from './value-type.js';

export type Family = 'timestamp' | 'date' | 'time' | 'json' | 'array' | 'number' | 'text';

const FAMILIES: readonly (readonly [types: RegExp, family: Family])[] = [
  [/^(?:datetime|timestamp)/, 'timestamp'],
  [/^date$/, 'date'],
  [/^time/, 'time'],
  [/json/, 'json'],
  [/^array$/, 'array'],
  [/^(?:\w*int|integer|year|boolean|decimal|float|double|number)$/, 'number'],
];

export function familyOf({ declaration }: ValueType): Family {
  return FAMILIES.find(([types]) => types.test(declaration.type))?.[1] ?? 'text';
}

/** Whether the stored text differs from the text that the original database prints. */
export function isEncoded(type: ValueType | undefined): boolean {
  return type !== undefined && /^(?:timestamp|json|array)$/.test(familyOf(type));
}
