import { expect, it } from 'vitest';
import { quoted, shellWord, parseEnvFlag } from './typed-word.js';

it.each([
  ['10.0.0.1:9000', '"10.0.0.1:9000"'],
  ['größer als 世界', '"größer als 世界"'],
  ['c2\r', '"c2\\r"'],
  ['a\tb\nc', '"a\\tb\\nc"'],
  ['\ufeffc1', '"\\u{feff}c1"'],
  ['3\u00a0h\u200b', '"3\\u{a0}h\\u{200b}"'],
  ['x'.repeat(1_000), `"${'x'.repeat(200)}..."`],
])('quoted() escapes invisible characters: %j', (text, shown) => {
  expect(quoted(text)).toBe(shown);
});

it.each([
  [['1', 'true', 'Yes', 'ON\r'], true],
  [['', '0', 'False', 'no', 'off '], false],
  [['2', 'monday.mcb'], undefined],
])('%j parses as the boolean %s', (words, meaning) => {
  for (const word of words) expect(parseEnvFlag(word)).toBe(meaning);
});

it.each([
  ['/var/lib/itemsd', '/var/lib/itemsd'],
  ['/var/lib/items of today', "'/var/lib/items of today'"],
  ["/srv/Anna's $HOME", "'/srv/Anna'\\''s $HOME'"],
])('%j is quoted as %s for a shell', (text, word) => {
  expect(shellWord(text)).toBe(word);
});
