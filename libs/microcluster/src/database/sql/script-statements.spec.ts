import { splitStatements } from '@microcluster/dqlite/internal';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeChunksWithoutLoss } from '../../protocol/operator-input/decode-text.js';
import { scriptStatements } from './script-statements.js';

async function split(bytes: Buffer, size: number, maxLength?: number): Promise<[string, number][]> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
  }
  const found: [string, number][] = [];
  const text = decodeChunksWithoutLoss(chunks(), 'The script');
  for await (const { sql, line } of scriptStatements(text, maxLength)) found.push([sql, line]);
  return found;
}

it('finds the same statements for any chunk boundaries', async () => {
  const piece = fc.constantFrom(
    ...`;|;|; |\r\n|SELECT 1|'a;''é😀'|"b;"|[c;]|-- d;\n|/* e; */|-|/|'| END| CREATE TRIGGER t BEGIN x;`.split(
      '|',
    ),
  );
  const script = fc.array(piece, { maxLength: 30, size: 'max' }).map((pieces) => pieces.join(''));
  await fc.assert(
    fc.property(script, fc.integer({ min: 1, max: 20 }), async (text, size) => {
      const found = await split(Buffer.from(text), size);
      expect(found.map(([sql]) => sql)).toEqual(splitStatements(text).map(({ sql }) => sql));
    }),
    { numRuns: 300 },
  );
});

it.each(['utf8', 'utf16le'] as const)(
  'numbers the lines of %s with a BOM and CRLF',
  async (encoding) => {
    const script = Buffer.from(`\uFEFFa;\r\n-- note\r\nb 'é\r\n';\r\n\r\nc`, encoding);
    expect(await split(script, 3)).toEqual([
      ['a', 1],
      [`b 'é\r\n'`, 3],
      ['c', 6],
    ]);
  },
);

it.each([
  ['an unclosed quote', Buffer.from(`a;\nb ';${'c;'.repeat(50)}`), 'on line 2 is longer than 40'],
  [
    'an invalid byte in a chunk that starts inside a character',
    Buffer.concat([Buffer.from('a;\n é\n'), Buffer.of(0xff, 0x0a)]),
    'is not UTF-8 (line 3)',
  ],
  ['a truncated last character', Buffer.from('a;\né').subarray(0, -1), 'is not UTF-8 (line 2)'],
  ['UTF-16 without a BOM', Buffer.from('a;', 'utf16le'), 'UTF-16 without a byte order mark'],
  ['Latin-1', Buffer.from(`a;\nb;\nc;\n'é';`, 'latin1'), 'is not UTF-8 (line 4)'],
  [
    'a comment that hides lines',
    Buffer.from('a; -- note\rb;\r'),
    'carriage returns (CR) as line endings',
  ],
])('rejects %s', async (_what, script, message) => {
  await expect(split(script, 5, 40)).rejects.toThrow(message);
});
