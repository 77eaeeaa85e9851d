import { expect, it } from 'vitest';
import { freeName } from './free-name.js';

it.each([
  ['dns', ['dns'], 'dns-2'],
  ['dns', ['dns', 'DNS-2', 'dns-3'], 'dns-4'],
  ['n1', ['n1', 'n2'], 'n3'],
  ['node-09', ['node-09'], 'node-10'],
  ['node01.example.com', ['node01.example.com'], 'node02.example.com'],
  ['x'.repeat(63), [], `${'x'.repeat(61)}-2`],
])('proposes a valid name like %s that is not among %j', (name, taken, expected) => {
  expect(freeName(name, taken)).toBe(expected);
});
