/** Finds the programs that `node scripts/ci-tools.mjs` installs. */
import { findProgram } from '../../scripts/ci-tools/cache.mjs';
import { REPOSITORY } from './programs.js';

/** CI sets `REQUIRE_TOOLS`, so that a missing tool fails its tests instead of skipping them. */
export const TOOLS_ARE_REQUIRED = Boolean(process.env['REQUIRE_TOOLS']);

/**
 * The path of a program, or `undefined` if it is not installed. Skip the test in that case.
 *
 * @example
 * const lintian = (await ciTool('lintian')) ?? '';
 * it.skipIf(!lintian)('passes lintian', () => runFile(lintian, [file]));
 */
export async function ciTool(program: string): Promise<string | undefined> {
  const path = await findProgram(REPOSITORY, program);
  if (path === undefined && TOOLS_ARE_REQUIRED) {
    throw new Error(`${program} is missing. Run \`node scripts/ci-tools.mjs\`.`);
  }
  return path;
}
