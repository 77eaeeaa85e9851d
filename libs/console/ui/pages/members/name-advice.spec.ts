import { expect, it } from 'vitest';
import { nameAdvice } from './name-advice.js';

it.each([
  ['dns_2', 'dns-2'],
  ['Büro Süd', 'Buro-Sud'],
  ['-n2.', 'n2'],
  [`${'a'.repeat(62)}_b`, 'a'.repeat(62)],
  ['10.0.0.2', 'member-2'],
  ['', 'member-2'],
])('suggests a valid name for "%s"', (name, example) => {
  expect(nameAdvice(name)).toContain(`such as ${example}.`);
});
