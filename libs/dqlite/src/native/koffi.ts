/** Loads koffi on first use, so that processes without a native node do not pay for it. */
import { createRequire } from 'node:module';
import type { LibraryHandle } from 'koffi';
import { DqliteError } from '../errors/index.js';
import { toError } from '../errors/thrown.js';

type Koffi = typeof import('koffi');

let loaded: Koffi | undefined;

/**
 * The foreign function interface; loaded once for each process.
 *
 * @throws DqliteError `KOFFI_MISSING`, usually because its binary is an optional dependency
 */
export function koffi(): Koffi {
  return (loaded ??= load());
}

function load(): Koffi {
  const require = createRequire(import.meta.url);
  try {
    return require('koffi');
  } catch (cause) {
    // Keep only the first clause. The rest is a stack of modules, or koffi's advice about bundlers.
    const [reason = ''] = toError(cause).message.split(/[;\n]/);
    throw new DqliteError('KOFFI_MISSING', { reason }, { cause });
  }
}

/**
 * Loads the first of `files` that can be loaded.
 *
 * @param missing creates the error to throw, from the reason why the first file could not be loaded
 * @throws DqliteError `UNSUPPORTED_PLATFORM`, `KOFFI_MISSING`
 */
export function loadFirst(
  files: readonly string[],
  missing: (cause: Error | undefined) => Error,
): { readonly handle: LibraryHandle; readonly file: string } {
  const { platform } = process;
  if (platform !== 'linux') throw new DqliteError('UNSUPPORTED_PLATFORM', { platform });
  const ffi = koffi();
  let cause: Error | undefined;
  for (const file of files) {
    try {
      // Load with `deep`, or the library binds to the libuv or the SQLite inside Node (dqlite-protocol.md, rule 2).
      return { handle: ffi.load(file, { deep: true }), file };
    } catch (error) {
      cause ??= toError(error);
    }
  }
  throw missing(cause);
}
