import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { formatBytes, formatRelative, microctl, splitCommands } from './format.js';

it('quotes each argument of a command as one word for the shell', () => {
  const words = [
    'plain',
    'two words',
    "it's",
    '$(id)',
    '`id`',
    'a;b',
    '*',
    '',
    'line\nbreak',
    '~',
    '!x',
  ];
  const script = `microctl() { printf '%s\\0' "$@"; }; ${microctl(...words)}`;
  expect(execFileSync('sh', ['-c', script]).toString().split('\0').slice(0, -1)).toEqual(words);
});

it.each([
  [0, '0 B'],
  [1_023, '1,023 B'],
  [1_536, '1.5 KiB'],
  [250 * 2 ** 30, '250 GiB'],
])('formats %d bytes as %s', (bytes, text) => {
  expect(formatBytes(bytes)).toBe(text);
});

it.each([
  [-1_500, 'just now'],
  [-59_900, '59 seconds ago'],
  [-60_000, '1 minute ago'],
  [3 * 3_600_000 - 1_000, 'in 3 hours'],
  [825 * 86_400_000, 'in 2 years'],
])('formats an offset of %d ms as %s', (offset, text) => {
  expect(formatRelative(offset)).toBe(text);
});

it.each([
  [
    'On n1, run: chmod 600 /a/server.key. Then wait',
    ['On n1, run: ', 'chmod 600 /a/server.key', '. Then wait'],
  ],
  [
    'If it is lost: microctl cluster edit --lost a,b; or wait',
    ['If it is lost: ', 'microctl cluster edit --lost a,b', '; or wait'],
  ],
  ['Add a member: notesctl tokens add n4', ['Add a member: ', 'notesctl tokens add n4', '']],
  [
    'Run "microctl formation admit n4" on a member',
    ['Run ', 'microctl formation admit n4', ' on a member'],
  ],
  [
    `Run: ${microctl('--state-dir', `/it's; a. "b"`)}.`,
    ['Run: ', microctl('--state-dir', `/it's; a. "b"`), '.'],
  ],
  ['Roll back: install the previous release', ['Roll back: install the previous release']],
])('finds the commands in: %s', (text, parts) => {
  expect(splitCommands(text)).toEqual(parts);
});
