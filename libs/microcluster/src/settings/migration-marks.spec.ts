import { describe, expect, it } from 'vitest';
import { Features, parseFeature } from './features.js';
import { contract, expand, extensionName, kindOf, markedExtensions } from './migration-marks.js';

class AddDue1700000000000 {
  async up() {}
  async down() {}
}
async function addAuthor() {}

describe.each([expand, contract])('$name()', (mark) => {
  it.each([AddDue1700000000000, addAuthor])('keeps the identity of $name', (migration) => {
    const marked = mark(migration);
    expect(marked.name).toBe(migration.name);
    expect(marked.prototype).toBe(migration.prototype);
    expect([kindOf(marked), kindOf(migration)]).toEqual([mark.name, 'unmarked']);
  });

  it('lets a library declare its feature twice', () => {
    const declare = () => parseFeature({ name: 'audit', migrations: [mark(addAuthor)] });
    expect(new Features([declare(), declare()]).all).toHaveLength(1);
  });

  it.each([undefined, new AddDue1700000000000()])('rejects %o', (value) => {
    expect(() => mark(value)).toThrow('needs a migration class or function');
  });
});

it('rejects a migration with both marks', () => {
  expect(() => contract(expand(addAuthor))).toThrow('Split it into two migrations');
});

it('marks an API extension', () => {
  const entries = ['notes', expand('due_dates')];
  expect(entries.map(extensionName)).toEqual(['notes', 'due_dates']);
  expect(markedExtensions(entries)).toEqual(['due_dates']);
});
