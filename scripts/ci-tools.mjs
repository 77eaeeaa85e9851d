/**
 * Installs the tools that only some end-to-end tests need into the cache.
 *
 *   node scripts/ci-tools.mjs           all tools
 *   node scripts/ci-tools.mjs NAME...   only these
 */
import { installTools } from './ci-tools/cache.mjs';
import { CI_TOOLS } from './ci-tools/tools.mjs';
import { root } from './setup.mjs';

const known = Object.keys(CI_TOOLS);
const wanted = process.argv.length > 2 ? process.argv.slice(2) : known;
const unknown = wanted.find((name) => !known.includes(name));

const failures =
  unknown === undefined
    ? await installTools(root, wanted, console.log)
    : [`Unknown tool "${unknown}". The tools are: ${known.join(', ')}`];
for (const failure of failures) console.error(`Error: ${failure}`);
process.exitCode = failures.length === 0 ? 0 : 1;
