import { expect, it } from 'vitest';
import { folderWith } from '../bundle/folder.fixture.js';
import { appendToList, describeAdditions } from './edit-list.js';
import { findList, migrationFolder } from './find-list.js';

const entry = { path: 'src/migrations/2-b.ts', className: 'B', kind: 'expand' } as const;
const MARK = "import { expand } from '@microcluster/nest';\n";
const CLASS = "import { B } from './migrations/2-b.js';\n";

function edited(text: string, names = ['A']): string | undefined {
  const list = findList(folderWith({ 'src/list.ts': text }), ['src'], names);
  return list && appendToList(list, [entry]);
}

it.each([
  ['const migrations = [A];', 'const migrations = [A, expand(B)];'],
  ['const all: Update[] = [contract(A),];', 'const all: Update[] = [contract(A), expand(B),];'],
  ['const migrations = [...old] as const;', 'const migrations = [...old, expand(B)] as const;'],
  ['export default [A /* ] */];', 'export default [A, expand(B) /* ] */];'],
  ['// é😀 [A]\nf([\n\tA // a, b\n]);', '// é😀 [A]\nf([\n\tA, // a, b\n\texpand(B),\n]);'],
  ['f([\n  A\n]);', 'f([\n  A,\n  expand(B),\n]);'],
  [
    '@Module([M.forFeature({ migrations: [f] }), M.forRoot({ migrations: [g] })]) class X {}',
    '@Module([M.forFeature({ migrations: [f] }), M.forRoot({ migrations: [g, expand(B)] })]) class X {}',
  ],
  [`${'f'.repeat(90)}([A]);`, `${'f'.repeat(90)}([\n  A,\n  expand(B),\n]);`],
])('appends to %j', (before, after) => {
  expect(edited(before)).toBe(`${MARK}${CLASS}\n${after}`);
});

it('appends to an empty list', () => {
  expect(edited('f({ entities: [], migrations: [] })', [])).toContain(
    'entities: [], migrations: [expand(B)]',
  );
});

it('keeps a BOM, CRLF, the quotes and the style of paths', () => {
  const file = (...lines: string[]) => `\uFEFF${lines.join('\r\n')}\r\n`;
  const first = 'import { A } from "./a"; // first';

  expect(edited(file(first, 'f([', '  A,', ']);'))).toBe(
    file(
      'import { expand } from "@microcluster/nest";',
      first,
      'import { B } from "./migrations/2-b";',
      'f([',
      '  A,',
      '  expand(B),',
      ']);',
    ),
  );
});

it.each([
  ['{ expand }', 'import { expand }'],
  ['{ type X }', 'import { expand, type X }'],
  ['type { X }', `${MARK}import type { X }`],
])('imports the mark once beside %s', (before, after) => {
  const from = " from '@microcluster/nest';\n";

  expect(edited(`import ${before}${from}f([A]);`)).toBe(
    `${after}${from}${CLASS}f([A, expand(B)]);`,
  );
});

it.each([
  'const migrations = Object.values(all);',
  'f([A], [A]);',
  "import { expand } from 'rxjs'; f([A]);",
])('does not edit %j', (text) => {
  expect(edited(text)).toBeUndefined();
});

it('says what to add by hand', () => {
  expect(describeAdditions([entry])).toEqual(
    expect.arrayContaining(['  expand(B),', `  ${MARK.trim()}`, `  ${CLASS.trim()}`]),
  );
});

it('ignores tests, and uses the folder of the other migrations', () => {
  const text = "import { A } from './db/1700000000000-a.js'; f([A]);";

  const list = findList(
    folderWith({ 'src/app.ts': text, 'src/app.spec.ts': text }),
    ['src'],
    ['A'],
  );

  expect(migrationFolder(list, 'src')).toBe('src/db');
});
