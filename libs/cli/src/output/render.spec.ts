import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { assertFormat, render } from './render.js';

const objects = [{ name: 'c10', count: 2n ** 63n, extensions: ['a'], none: null }];
const listing = { header: ['NAME'], rows: [['c10'], ['c2'], ['C1']], objects };

describe('render', () => {
  it('sorts rows naturally in the tabular formats', async () => {
    expect(await render('csv', listing)).toBe('C1\nc2\nc10\n');
    expect(await render('compact', listing)).toBe(' NAME\n C1\n c2\n c10\n');
  });

  it('prints json on one line, with all digits of a large number', async () => {
    expect(await render('json', listing)).toBe(
      '[{"name":"c10","count":9223372036854775808,"extensions":["a"],"none":null}]\n',
    );
  });

  it('prints YAML that parses back to the same value', async () => {
    const certificate = '-----BEGIN CERTIFICATE-----\nabc\n-----END CERTIFICATE-----\n';
    const members = [
      { clustermemberlocal: { name: 'c1', certificate }, role: 'voter', secret: '' },
    ];
    const text = await render('yaml', { ...listing, objects: members });
    expect(text).toMatch(/^- clustermemberlocal:\n {4}name: c1\n {4}certificate: \|\n/);
    expect(parse(text)).toEqual(members);
  });
});

describe('assertFormat', () => {
  it('names an unknown format', () => {
    expect(() => assertFormat('xml')).toThrow('Invalid format "xml"');
  });
});

describe('untrusted text', () => {
  const texts = [...'\0\r\u001B\u007F\u0085\u009B\u2028\u2029\u202E'].flatMap((control) => [
    `a\\${control}b`,
    `"one" line\n\tand${control}another line that is long enough to be folded\n`,
  ]);
  const values = texts.map((text) => ({ [text]: text }));

  it.each(['table', 'compact', 'csv', 'json', 'yaml'] as const)(
    'is escaped in %s',
    async (format) => {
      const output = await render(format, { header: texts, rows: [texts], objects: values });
      expect(output).not.toMatch(/(?![\t\n])[\p{Cc}\u2028-\u202e]/u);
    },
  );

  it('keeps its value in JSON and YAML', async () => {
    expect(JSON.parse(await render('json', { ...listing, objects: values }))).toEqual(values);
    expect(parse(await render('yaml', { ...listing, objects: values }))).toEqual(values);
  });

  it('is not a formula in CSV, while numbers stay numbers', async () => {
    const rows = [
      ['=1+1', '+A1', '-1+1', '@SUM(A1)', ' =1', '\t=1', 'a;=1'],
      ['-1', '-0.5', '-1e-7', '-', 'a=b', 'a\r\nb'],
    ];
    expect(await render('csv', { ...listing, rows, isSorted: true })).toBe(
      `'=1+1,'+A1,'-1+1,'@SUM(A1),' =1,"'\t=1","a;=1"\n-1,-0.5,-1e-7,-,a=b,"a\r\nb"\n`,
    );
  });
});
