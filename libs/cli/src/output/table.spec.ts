import { describe, expect, it } from 'vitest';
import { compactTable, csv, gridTable, SqlTable } from './table.js';

const HEADER = ['NAME', 'ADDRESS'];
const ROWS = [
  ['c1', '127.0.0.1:9001'],
  ['c2', '127.0.0.1:9002'],
];

describe('gridTable', () => {
  it('draws a line between all rows and centers the headers', () => {
    expect(gridTable(HEADER, ROWS)).toBe(
      [
        '+------+----------------+',
        '| NAME |    ADDRESS     |',
        '+------+----------------+',
        '| c1   | 127.0.0.1:9001 |',
        '+------+----------------+',
        '| c2   | 127.0.0.1:9002 |',
        '+------+----------------+',
        '',
      ].join('\n'),
    );
  });

  it('is only a header when there are no rows', () => {
    expect(gridTable(HEADER, [])).toBe(
      '+------+---------+\n| NAME | ADDRESS |\n+------+---------+\n',
    );
  });

  it('renders a multi-line cell on several lines', () => {
    expect(gridTable(['A', 'B'], [['1\n2', 'x']])).toContain('| 1 | x |\n| 2 |   |\n');
  });
});

function sqlTable(header: string[], rows: string[][]): string {
  let text = '';
  const table = new SqlTable(header, (part) => (text += part));
  for (const row of rows) table.add(row);
  table.end();
  return text;
}

describe('SqlTable', () => {
  it('prints every row of a large result under one header, and does not pad them all to a huge value', () => {
    const rows = Array.from({ length: 2000 }, (_, at) => [at === 1000 ? 'x'.repeat(3e6) : `${at}`]);
    const text = sqlTable(['a'], rows);
    const cells = text.split('\n').filter((line) => line.startsWith('|'));
    expect(cells.map((line) => line.slice(1, -1).trim())).toEqual(['a', ...rows.flat()]);
    expect(text.length).toBeLessThan(4e6);
  });

  it('draws no line between rows and leaves headers as they are', () => {
    expect(
      sqlTable(
        ['id', 'name'],
        [
          ['1', 'anvil'],
          ['10', ''],
        ],
      ),
    ).toBe(
      [
        '+----+-------+',
        '| id | name  |',
        '+----+-------+',
        '| 1  | anvil |',
        '| 10 |       |',
        '+----+-------+',
        '',
      ].join('\n'),
    );
  });

  it('escapes control characters', () => {
    const text = sqlTable(['a'], [['\u001b[31mred\u0007 \u202eback']]);
    expect(text).toContain('| \\x1b[31mred\\x07 \\u202eback |');
  });

  it('keeps its borders straight with wide and combining characters', () => {
    const lines = sqlTable(['a'], [['日本'], ['e\u0301'], ['abcd']])
      .trimEnd()
      .split('\n');
    expect(lines.slice(3, 6)).toEqual(['| 日本 |', '| e\u0301    |', '| abcd |']);
  });

  it.each(['✅', '👩‍💻', '👍🏽'])('gives the emoji %s two columns', (emoji) => {
    expect(sqlTable(['abc'], [[emoji]])).toContain(`| ${emoji}  |`);
  });

  it('measures a long value that is not ASCII in linear time', () => {
    const [rule] = sqlTable(['a'], [[`日${'x'.repeat(300_000)}`]]).split('\n');
    expect(rule).toHaveLength(300_006);
  });
});

describe('compactTable', () => {
  it('has no borders', () => {
    expect(compactTable(HEADER, ROWS)).toBe(
      ' NAME  ADDRESS\n c1    127.0.0.1:9001\n c2    127.0.0.1:9002\n',
    );
  });
});

describe('csv', () => {
  it('has no header and quotes what needs it', () => {
    expect(csv([['plain', 'a,b', 'say "x"', 'two\nlines', '']])).toBe(
      'plain,"a,b","say ""x""","two\nlines",\n',
    );
  });
});
