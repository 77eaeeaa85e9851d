import { expect, it } from 'vitest';
import { editedMigrations, withNewMigrations } from './applied-migrations.js';

const create = { name: 'Create1700000000000', checksum: 'a' };
const anonymous = { name: '', checksum: 'b' };

it('does not report a new or a renamed migration', () => {
  expect(editedMigrations([create], [{ ...create, name: 'Renamed' }, anonymous])).toEqual([]);
});

it('names each edited migration by its position', () => {
  const current = [create, anonymous].map((migration) => ({ ...migration, checksum: 'edited' }));

  expect(editedMigrations([create, anonymous], current)).toEqual([
    'Migration 1 (Create1700000000000)',
    'Migration 2',
  ]);
});

it('remembers the original of an edited migration', () => {
  expect(withNewMigrations([create], [{ ...create, checksum: 'edited' }, anonymous])).toEqual([
    create,
    anonymous,
  ]);
});
