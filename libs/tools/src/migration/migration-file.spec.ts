import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { migrationFiles, parseName } from './migration-file.js';

const expand = {
  kind: 'expand' as const,
  statements: [],
  declarations: {},
  changes: [],
  reasons: [],
  offer: [],
};

it.each(['add-due-date', 'AddDueDate', 'add_due date'])('accepts the name %j', (name) => {
  expect(parseName(name)).toEqual(['add', 'due', 'date']);
});

it.each(['', '../x', 'x.ts', '2fa', 'x'.repeat(300)])('rejects the name %j', (name) => {
  expect(() => parseName(name)).toThrow('cannot be the name of a migration');
});

it('gives each migration a later timestamp than the existing ones', () => {
  const existing = [{ name: 'A1900000000000', kind: 'unmarked' as const }];
  const migrations = [expand, { ...expand, kind: 'contract' as const }];

  expect(migrationFiles({ existing, migrations }, ['b'], 'src', 1_700_000_000_000)).toMatchObject([
    { path: 'src/1900000000001-b-expand.ts', className: 'BExpand1900000000001' },
    { path: 'src/1900000000002-b-contract.ts', className: 'BContract1900000000002' },
  ]);
});

it('writes SQL that evaluates to the same text', () => {
  const sql = "SELECT `a`, '${b} \\n \\${ $& \r\n'";

  const [file] = migrationFiles(
    { existing: [], migrations: [{ ...expand, statements: [sql] }] },
    ['a'],
    'src',
    0,
  );

  expect(runInNewContext(/`.*`/s.exec(file?.source ?? '')?.[0] ?? '')).toBe(sql);
});
