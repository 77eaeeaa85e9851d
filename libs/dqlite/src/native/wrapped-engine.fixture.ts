/** Builds a library that is the pinned engine, except for the functions that a test defines. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { findLibrary } from './library.js';

/**
 * A symbol lookup searches a library before its dependencies, so the functions in `source` replace the engine's.
 *
 * @param source C code
 * @param engine the library to wrap, if it is not the installed engine
 * @returns the value for `MICROCLUSTER_LIBDQLITE`
 */
export function wrappedEngine(
  directory: string,
  source: string,
  engine = findLibrary().file,
): string {
  const file = join(directory, 'wrapped-engine.so');
  const link = ['-Wl,--no-as-needed', engine, `-Wl,-rpath,${join(engine, '..')}`];
  execFileSync('cc', ['-shared', '-fPIC', '-o', file, '-xc', '-', '-xnone', ...link], {
    input: source,
  });
  return file;
}
