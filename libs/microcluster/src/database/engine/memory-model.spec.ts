import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import {
  lacksMemory,
  MAX_TRANSACTION_BYTES,
  MEMORY_FACTORS,
  usableMemory,
} from './memory-model.js';

const MIB = 2 ** 20;
/** What the manual adds to the database's share. It leaves a margin for the application. */
const MEMBER_BYTES = 300_000_000;

/** The memory that the manual recommends for a member. */
function recommendedMemory(database: number): number {
  return database * MEMORY_FACTORS.database + MEMBER_BYTES;
}

const read = (file: string) =>
  readFileSync(path.join(import.meta.dirname, '../../../../..', file), 'utf8');

it.each([
  ['1 GiB with 2.5 GiB of memory', false, 2560, 1024, 0, false],
  ['1 GiB with less memory', false, 2559, 1024, 0, true],
  ['1 GiB with slightly more memory', true, 2600, 1024, 0, true],
  ['1 GiB with 10% more memory', true, 2817, 1024, 0, false],
  ['1 GiB with free pages', true, 2000, 1024, 2, false],
  ['a small database on a small machine that is full', false, 30, 10, 0, false],
])('%s (previously rejecting: %s)', (_what, before, reachable, database, reusable, expected) => {
  const use = { reachable: reachable * MIB, database: database * MIB, reusable: reusable * MIB };
  expect(lacksMemory(before, use)).toBe(expected);
});

it.each([1, 30, 300, 1000])(
  'accepts rows in %i MiB with the recommended memory and a busy daemon',
  (size) => {
    const [database, daemon] = [size * MIB, 210 * MIB];
    const total = recommendedMemory(database);
    const reachable = usableMemory({ total, own: database, available: total - database - daemon });
    expect(lacksMemory(false, { reachable, database, reusable: 0 })).toBe(false);
  },
);

it('gives an idle daemon the same limit as a busy one, so that it can restore what it has accepted', () => {
  const withDaemon = (mebibytes: number) =>
    usableMemory({ total: 1024 * MIB, own: 400 * MIB, available: (624 - mebibytes) * MIB });
  expect(withDaemon(80)).toBe(withDaemon(190));
  expect(withDaemon(400)).toBeLessThan(withDaemon(190));
});

it('has the factors of the engine, the manual and the generated manifest', () => {
  const { database, schemaChange, transaction, compaction, dryRun } = MEMORY_FACTORS;
  const rule = `${database} times the database, plus ${recommendedMemory(0) / 1e9} GB`;
  expect(read('libs/engine/c/memory-limit.c')).toContain(
    `#define DATABASE_FACTOR ${database}\n#define SCHEMA_CHANGE_FACTOR ${schemaChange}\n#define TRANSACTION_FACTOR ${transaction}\n#define RESTART_FACTOR ${MEMORY_FACTORS.restart}\n`,
  );
  const largest = MAX_TRANSACTION_BYTES / MIB;
  expect(read('libs/engine/c/memory-limit.c')).toContain(
    `#define MAX_TRANSACTION_MIB ${largest}\n`,
  );
  expect(read('README.md')).toContain(`${largest.toLocaleString('en')} MiB`);
  const manual = read('docs/operate/capacity.md');
  expect(manual).toMatch(new RegExp(`Restore.*\\| ${transaction} times`));
  expect(manual).toMatch(new RegExp(`Compaction.*\\| ${compaction} times`));
  expect(manual).toMatch(new RegExp(`Dry run.*\\| ${dryRun} times`));
  expect(manual).toContain(rule);

  const manifest = read('libs/create/template/kubernetes/statefulset.yaml');
  const [, size] = /a database of (\d+) MB/.exec(manifest) ?? [];
  const [, limit] = /limits:\s+memory: (\d+)Gi/.exec(manifest) ?? [];
  expect(manifest).toContain(rule);
  expect(recommendedMemory(Number(size) * 1e6)).toBeLessThan(Number(limit) * 2 ** 30);
});
