import { describe, expect, it } from 'vitest';
import { jsonTextOf } from './json-text.js';

const nested = (depth: number) => `{"a":${'['.repeat(depth - 1)}${']'.repeat(depth - 1)}}`;

describe('decoding a JSON body', () => {
  it.each([
    ['nested to the maximum depth', nested(500)],
    ['wide', `[${Array(1_000).fill('[[]]').join(',')}]`],
    [
      'full of brackets inside strings',
      JSON.stringify(['['.repeat(1_000), `\\"${'{'.repeat(1_000)}`]),
    ],
  ])('accepts JSON that is %s', (_what, text) => {
    expect(jsonTextOf(Buffer.from(text))).toBe(text);
  });

  it.each([nested(501), '['.repeat(100_000), '{"a":'.repeat(501)])(
    'rejects deeper nesting, even if the body is not valid JSON',
    (text) => {
      expect(() => jsonTextOf(Buffer.from(text))).toThrow(
        'it is nested more than 500 levels deep; send flatter JSON',
      );
    },
  );

  it('rejects a body if decoding would lose a character', () => {
    expect(() => jsonTextOf(Buffer.from('"Grüße"', 'latin1'))).toThrow('it is not UTF-8 (line 1)');
  });
});
