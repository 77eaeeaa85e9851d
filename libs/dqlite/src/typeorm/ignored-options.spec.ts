import { expect, it, onTestFinished, vi } from 'vitest';
import { SqliteEngine } from '../engine/sqlite/sqlite-engine.js';
import { DqliteDataSource } from './data-source.js';

it('warns once about each better-sqlite3 option that is set', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const engine = (): SqliteEngine => new SqliteEngine({ file: ':memory:' });
  const options = { engine, prepareDatabase: (): void => {}, key: 'secret', readonly: false };

  void new DqliteDataSource(options);
  void new DqliteDataSource(options);

  expect(warn.mock.calls.map(([message]) => message)).toEqual([
    expect.stringContaining("'prepareDatabase' has no effect"),
    expect.stringContaining("'key' has no effect: the database is not encrypted"),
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
