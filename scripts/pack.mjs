/**
 * Packs the packages into a folder: `npm run pack -- DIR`. An application then installs them with `npm install
 * DIR/*.tgz`. Runs the setup and the build first.
 *
 *   --no-engine   omit the package with the pinned engine; applications can then use only the embedded engine
 */
import { callersPath } from './options.mjs';
import { makeOutputFolder, packClone } from './release/tarballs.mjs';
import { isMacOs } from './setup.mjs';

const NO_ENGINE = '--no-engine';

try {
  const args = process.argv.slice(2);
  const [folder, ...others] = args.filter((argument) => argument !== NO_ENGINE);
  if (folder === undefined || folder.startsWith('-') || others.length > 0) {
    throw new Error(`Specify the output folder: npm run pack -- DIR [${NO_ENGINE}]`);
  }
  const target = callersPath(folder);
  await makeOutputFolder(target);
  await packClone(target, { hasEngine: !args.includes(NO_ENGINE) && !isMacOs });
  if (isMacOs) console.log('The pinned engine was not packed, because only Linux can build it.');
  console.log(`The packages are in ${target}. In an application, run: npm install ${target}/*.tgz`);
} catch (error) {
  console.error(`Error: ${error.message}`);
  process.exitCode = 1;
}
