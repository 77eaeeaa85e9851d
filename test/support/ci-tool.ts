/** Finds the programs that `node scripts/ci-tools.mjs` installs. */
import { findProgram } from '../../scripts/ci-tools/cache.mjs';
import { REPOSITORY } from './programs.js';

/**
 * The path of a program, or `undefined` if it is not installed. Skip the test in that case. CI fails if an installation
 * fails, so it never skips a test unnoticed.
 *
 * @example
 * const lintian = (await ciTool('lintian')) ?? '';
 * it.skipIf(!lintian)('passes lintian', () => runFile(lintian, [file]));
 */
export function ciTool(program: string): Promise<string | undefined> {
  return findProgram(REPOSITORY, program);
}
