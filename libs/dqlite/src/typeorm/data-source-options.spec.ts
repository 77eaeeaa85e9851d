import { Entity, EntitySchema, Exclusion, PrimaryColumn } from 'typeorm';
import { expect, it, onTestFinished, vi } from 'vitest';
import { SqliteEngine } from '../engine/sqlite/sqlite-engine.js';
import { DqliteDataSource } from './data-source.js';

it.each([
  ['key', 'secret'],
  ['encryptionKey', 'secret'],
  ['readonly', true],
  ['readOnly', true],
  ['fileMustExist', true],
  ['prepareDatabase', (): void => {}],
])('rejects the option %s, which would protect the data', (name, value) => {
  const engine = (): SqliteEngine => new SqliteEngine({ file: ':memory:' });
  const create = () => new DqliteDataSource({ engine, [name]: value });

  expect(create).toThrow(expect.objectContaining({ code: 'MISUSE' }));
  expect(create).toThrow(`The TypeORM option '${name}'`);
  expect(create).not.toThrow('secret');
});

it.each([{}, { portedFrom: 'postgres' as const }])(
  'rejects an exclusion constraint with the options %j',
  async (options) => {
    @Exclusion('USING gist (id WITH =)')
    class Exclusive {
      @PrimaryColumn('integer') id!: number;
    }
    @Entity()
    class Booking extends Exclusive {}
    const schema = new EntitySchema({
      name: 'Booking',
      columns: { id: { type: 'integer', primary: true } },
      exclusions: [{ expression: 'USING gist (id WITH =)' }],
    });

    for (const entity of [Booking, schema]) {
      const engine = new SqliteEngine({ file: ':memory:' });
      const source = new DqliteDataSource({ engine, entities: [entity], ...options });
      await expect(source.buildMetadatasEarly()).rejects.toThrow(
        'The exclusion constraint of Booking',
      );
    }
  },
);

it('warns once about each harmless better-sqlite3 option that is set', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const engine = (): SqliteEngine => new SqliteEngine({ file: ':memory:' });
  const options = { engine, enableWAL: true, timeout: 100, readonly: false, key: undefined };

  void new DqliteDataSource(options);
  void new DqliteDataSource(options);

  expect(warn.mock.calls.map(([message]) => message)).toEqual([
    expect.stringContaining("'enableWAL' has no effect"),
    expect.stringContaining("'timeout' has no effect: set the engine's deadlineMs"),
  ]);
});

it('warns about every unknown option with portedFrom, even if it is false', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const engine = (): SqliteEngine => new SqliteEngine({ file: ':memory:' });
  const options = { engine, logging: false, bigNumberStrings: false, flags: ['-FOUND_ROWS'] };

  void new DqliteDataSource(options);
  expect(warn).not.toHaveBeenCalled();
  void new DqliteDataSource({ ...options, portedFrom: 'mysql' });

  expect(warn.mock.calls.map(([message]) => message)).toEqual([
    expect.stringContaining(
      "'bigNumberStrings' has no effect: bigints and decimals are read as strings",
    ),
    expect.stringContaining("'flags' has no effect"),
  ]);
});
