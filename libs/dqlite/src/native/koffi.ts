/** Loads koffi on first use, so that processes without a native node do not pay for it. */
import { createRequire } from 'node:module';
import type { LibraryHandle } from 'koffi';

type Koffi = typeof import('koffi');

let loaded: Koffi | undefined;

/** The foreign function interface; loaded once for each process. */
export function koffi(): Koffi {
  if (loaded === undefined) {
    const require = createRequire(import.meta.url);
    const module: Koffi = require('koffi');
    loaded = module;
  }
  return loaded;
}

/**
 * Loads the first of `files` that can be loaded.
 *
 * @param missing creates the error to throw, from the reason why the first file could not be loaded
 */
export function loadFirst(
  files: readonly string[],
  missing: (cause: unknown) => Error,
): { readonly handle: LibraryHandle; readonly file: string } {
  let cause: unknown;
  for (const file of files) {
    try {
      // Without `deep`, a library binds to the libuv or the SQLite inside Node (dqlite-protocol.md, rule 2).
      return { handle: koffi().load(file, { deep: true }), file };
    } catch (error) {
      cause ??= error;
    }
  }
  throw missing(cause);
}
