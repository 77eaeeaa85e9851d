/** Binds the libsqlite3 functions that we use, and converts parameter and column values. */
import { promisify } from 'node:util';
import { DqliteError } from '../errors/index.js';
import { StoredReal, StoredText, type SqlParameter } from '../values.js';
import { koffi, loadFirst } from './koffi.js';
import { pinnedEngineFiles } from './pinned-engine.js';

const LIBRARY = 'libsqlite3.so.0';
/**
 * With TRANSIENT, SQLite copies a bound value. With STATIC, it reads the value in place, so the caller must keep it
 * alive until the statement ends.
 */
const TRANSIENT = -1;
const STATIC = 0;
/** V8 may keep smaller buffers on its heap, where they can move. */
const MIN_STATIC_BYTES = 1024;
const EMPTY_PLACEHOLDER = Buffer.alloc(1);

export const SQLITE = { ROW: 100, DONE: 101, READ_ONLY: 1, READ_WRITE_CREATE: 6 } as const;
/** The results of `column_type`; 5 is NULL. */
const CLASS = { integer: 1, real: 2, text: 3, blob: 4 } as const;

export type Pointer = bigint;

/** A bindable value. The caller must convert dates and booleans. */
export type FileParameter = Exclude<SqlParameter, boolean | Date>;
export type FileValue = null | number | bigint | string | Buffer;

/** Runs on a koffi worker thread. */
type Blocking<Arguments extends unknown[]> = (...given: Arguments) => Promise<number>;

type BindBytes = (
  statement: Pointer,
  index: number,
  bytes: Uint8Array,
  length: number,
  destructor: number,
) => number;

export interface Sqlite {
  readonly open: (file: string, out: BigUint64Array, flags: number, vfs: null) => number;
  readonly close: (database: Pointer) => number;
  readonly errorMessage: (database: Pointer) => string;
  readonly interrupt: (database: Pointer) => void;
  readonly changes: (database: Pointer) => number;
  /** Takes the SQL as UTF-8 bytes, because koffi is several times slower at converting a long string. */
  readonly prepare: Blocking<[Pointer, Buffer, number, BigUint64Array, null]>;
  readonly step: (statement: Pointer) => number;
  readonly stepAsync: Blocking<[Pointer]>;
  readonly reset: (statement: Pointer) => number;
  readonly clearBindings: (statement: Pointer) => number;
  readonly finalize: (statement: Pointer) => number;
  readonly bindText: BindBytes;
  readonly bindBlob: BindBytes;
  readonly bindInteger: (statement: Pointer, index: number, value: number | bigint) => number;
  readonly bindReal: (statement: Pointer, index: number, value: number) => number;
  readonly columnCount: (statement: Pointer) => number;
  readonly columnName: (statement: Pointer, column: number) => string;
  readonly columnType: (statement: Pointer, column: number) => number;
  readonly columnText: (statement: Pointer, column: number) => string;
  readonly columnInteger: (statement: Pointer, column: number) => number | bigint;
  readonly columnReal: (statement: Pointer, column: number) => number;
  readonly columnBlob: (statement: Pointer, column: number) => number | bigint;
  readonly columnBytes: (statement: Pointer, column: number) => number;
  readonly copy: (target: Buffer, source: number | bigint, length: number) => void;
}

/**
 * Binds one parameter. A large text or blob is not copied, so the caller must keep `value` alive until the statement
 * ends.
 *
 * @param index one-based
 * @returns SQLite's result code
 */
export function bindValue(
  sqlite: Sqlite,
  statement: Pointer,
  index: number,
  value: FileParameter,
): number {
  if (value === null) return 0;
  if (value instanceof StoredText) {
    return bindBytes(sqlite.bindText, statement, index, value.bytes);
  }
  if (typeof value === 'number') {
    return Number.isSafeInteger(value)
      ? sqlite.bindInteger(statement, index, value)
      : sqlite.bindReal(statement, index, value);
  }
  if (typeof value === 'bigint') return sqlite.bindInteger(statement, index, value);
  if (typeof value === 'string') {
    // Nothing keeps this buffer alive, so SQLite must copy it.
    const bytes = Buffer.from(value);
    return sqlite.bindText(
      statement,
      index,
      bytes.length > 0 ? bytes : EMPTY_PLACEHOLDER,
      bytes.length,
      TRANSIENT,
    );
  }
  if (value instanceof StoredReal) return sqlite.bindReal(statement, index, value.value);
  return bindBytes(sqlite.bindBlob, statement, index, value);
}

function bindBytes(bind: BindBytes, statement: Pointer, index: number, bytes: Uint8Array): number {
  const length = bytes.byteLength;
  // Bind a placeholder, because an empty buffer has no address and would be bound as NULL.
  if (length === 0) return bind(statement, index, EMPTY_PLACEHOLDER, 0, TRANSIENT);
  return bind(statement, index, bytes, length, length < MIN_STATIC_BYTES ? TRANSIENT : STATIC);
}

/** Reads a column of the current row. */
export function columnValue(sqlite: Sqlite, statement: Pointer, column: number): FileValue {
  switch (sqlite.columnType(statement, column)) {
    case CLASS.integer:
      return sqlite.columnInteger(statement, column);
    case CLASS.real:
      return sqlite.columnReal(statement, column);
    case CLASS.text:
      return sqlite.columnText(statement, column);
    case CLASS.blob: {
      // SQLite requires this call order.
      const source = sqlite.columnBlob(statement, column);
      const bytes = Buffer.allocUnsafe(sqlite.columnBytes(statement, column));
      if (bytes.length > 0) sqlite.copy(bytes, source, bytes.length);
      return bytes;
    }
    default:
      return null;
  }
}

let loaded: Sqlite | undefined;

/**
 * The library, loaded on first use.
 *
 * @throws DqliteError `LIBSQLITE3_MISSING`
 */
export function sqliteLibrary(): Sqlite {
  return (loaded ??= load());
}

function load(): Sqlite {
  const { handle } = loadFirst(
    // Prefer the pinned SQLite, because the system's may be too old for a schema that the pinned engine has written.
    [...pinnedEngineFiles('libsqlite3-pinned.so.0'), LIBRARY],
    (cause) => new DqliteError('LIBSQLITE3_MISSING', { library: LIBRARY }, { cause }),
  );
  const bind = (name: string, result: string, parameters: string[]) =>
    handle.func(`sqlite3_${name}`, result, parameters);
  const step = bind('step', 'int', ['void *']);
  const column = (name: string, result: string) =>
    bind(`column_${name}`, result, ['void *', 'int']);
  const bytes = ['void *', 'int', 'void *', 'int', 'intptr_t'];
  return {
    open: bind('open_v2', 'int', ['str', 'void *', 'int', 'str']),
    close: bind('close_v2', 'int', ['void *']),
    errorMessage: bind('errmsg', 'str', ['void *']),
    interrupt: bind('interrupt', 'void', ['void *']),
    changes: bind('changes', 'int', ['void *']),
    prepare: promisify<Pointer, Buffer, number, BigUint64Array, null, number>(
      bind('prepare_v2', 'int', ['void *', 'void *', 'int', 'void *', 'void *']).async,
    ),
    step,
    stepAsync: promisify<Pointer, number>(step.async),
    reset: bind('reset', 'int', ['void *']),
    clearBindings: bind('clear_bindings', 'int', ['void *']),
    finalize: bind('finalize', 'int', ['void *']),
    bindText: bind('bind_text', 'int', bytes),
    bindBlob: bind('bind_blob', 'int', bytes),
    bindInteger: bind('bind_int64', 'int', ['void *', 'int', 'int64_t']),
    bindReal: bind('bind_double', 'int', ['void *', 'int', 'double']),
    columnCount: bind('column_count', 'int', ['void *']),
    columnName: column('name', 'str'),
    columnType: column('type', 'int'),
    columnText: column('text', 'str'),
    columnInteger: column('int64', 'int64_t'),
    columnReal: column('double', 'double'),
    columnBlob: column('blob', 'uintptr_t'),
    columnBytes: column('bytes', 'int'),
    // The process's global scope contains the C library.
    copy: koffi().load(null).func('memcpy', 'void', ['void *', 'void *', 'size_t']),
  };
}
