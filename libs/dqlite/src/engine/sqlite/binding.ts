/** Loads the sqlite3 npm package on demand, and declares types for the few functions that the engine uses. */
import { createRequire } from 'node:module';
import { DqliteError } from '../../errors/index.js';
import type { SqlParameter, SqlValue } from '../../values.js';

/** A sqlite3 error. `errno` is SQLite's primary result code. */
export interface Sqlite3Error extends Error {
  readonly errno?: number;
}

export type Sqlite3Row = Record<string, Exclude<SqlValue, bigint | boolean | Date>>;

/** The `this` value of the `run` callback. */
export interface Sqlite3RunResult {
  readonly lastID: number;
  readonly changes: number;
}

export interface Sqlite3Statement {
  get(callback: (error: Sqlite3Error | null, row?: Sqlite3Row) => void): void;
  finalize(callback?: () => void): void;
}

export interface Sqlite3Database {
  all(
    sql: string,
    parameters: readonly SqlParameter[],
    callback: (error: Sqlite3Error | null, rows?: Sqlite3Row[]) => void,
  ): void;
  run(
    sql: string,
    parameters: readonly SqlParameter[],
    callback: (this: Sqlite3RunResult, error: Sqlite3Error | null) => void,
  ): void;
  prepare(
    sql: string,
    parameters: readonly SqlParameter[],
    callback: (error: Sqlite3Error | null) => void,
  ): Sqlite3Statement;
  configure(option: 'busyTimeout', milliseconds: number): void;
  interrupt(): void;
  close(callback: (error: Sqlite3Error | null) => void): void;
}

export interface Sqlite3Binding {
  readonly Database: new (
    file: string,
    callback: (error: Sqlite3Error | null) => void,
  ) => Sqlite3Database;
}

/**
 * Our package.json does not list it as an optional peer. If an application had it only for tests, npm would then also
 * install and compile it in production.
 */
const PACKAGE = 'sqlite3';

/** Whether the application has installed the package. It may still fail to load. */
export function isSqlite3Installed(): boolean {
  try {
    return Boolean(createRequire(import.meta.url).resolve(PACKAGE));
  } catch {
    return false;
  }
}

/** Uses `require()` because it is synchronous. During an `import()`, other code could fill the stat buffer again. */
function requireSqlite3(): unknown {
  return createRequire(import.meta.url)(PACKAGE);
}

/**
 * Loads the sqlite3 npm package, which the application must install.
 *
 * @throws DqliteError `SQLITE3_MISSING` if it is not installed or was not compiled for this version of Node.js
 */
export function loadSqlite3(load: () => unknown = requireSqlite3): Sqlite3Binding {
  let binding: unknown;
  try {
    binding = load();
  } catch (cause) {
    throw new DqliteError('SQLITE3_MISSING', {}, { cause });
  }
  if (!isBinding(binding)) {
    throw new DqliteError('SQLITE3_MISSING', {});
  }
  return binding;
}

function isBinding(value: unknown): value is Sqlite3Binding {
  return typeof Reflect.get(Object(value), 'Database') === 'function';
}
