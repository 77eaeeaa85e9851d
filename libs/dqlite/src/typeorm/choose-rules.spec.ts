import { EntitySchema, type EntitySchemaColumnOptions } from 'typeorm';
import { expect, it, vi } from 'vitest';
import { SqliteEngine } from '../engine/sqlite/sqlite-engine.js';
import { DqliteDataSource } from './data-source.js';

const engine = (): SqliteEngine => new SqliteEngine({ file: ':memory:' });

/** The warnings of two data sources with the same options. */
async function warningsOf(value: EntitySchemaColumnOptions, options = {}): Promise<unknown[]> {
  const entities = [
    new EntitySchema({ name: 'Hinted', columns: { id: { type: 'int', primary: true }, value } }),
  ];
  const emitWarning = vi.spyOn(process, 'emitWarning').mockReturnValue();
  try {
    const first = new DqliteDataSource({ engine, entities, ...options });
    for (const source of [first, first.onEngine(engine())])
      await (await source.initialize()).destroy();
    return emitWarning.mock.calls.map(([message]) => message);
  } finally {
    emitWarning.mockRestore();
  }
}

it.each(['postgresql', '', null, true])('rejects portedFrom: %j', (portedFrom) => {
  expect(() => new DqliteDataSource({ engine, portedFrom })).toThrow("'postgres' or 'mysql', not");
});

it.each([{ type: 'timestamptz' }, { type: 'longtext' }, { type: 'int', array: true }] as const)(
  'suggests the option once for %j, unless it is set',
  async (column) => {
    expect(await warningsOf(column, { portedFrom: 'postgres' })).toEqual([]);
    expect(await warningsOf(column)).toEqual([expect.stringMatching(/Hinted\.value.*portedFrom/)]);
  },
);

it.each(['datetime', 'decimal', 'uuid', 'simple-array'] as const)(
  'suggests nothing for %s',
  async (type) => {
    expect(await warningsOf({ type })).toEqual([]);
  },
);
