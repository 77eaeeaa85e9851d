/**
 * Runs a command on one of Debian's libraries instead of the pinned engine:
 * `node scripts/on-library.mjs 1.18.1 npm test -- --project unit libs/dqlite`. Run `npm run setup` first.
 */
import './require-node.mjs';
import { DEBIAN_LIBRARIES, libraryEnvironment } from './setup/debian-libraries.mjs';
import { run } from '../libs/engine/support/run.mjs';
import { exitWithError, runScript } from './options.mjs';
import { root } from './setup.mjs';

const [choice = '', command, ...args] = process.argv.slice(2);
if (!Object.hasOwn(DEBIAN_LIBRARIES, choice) || command === undefined) {
  const choices = Object.keys(DEBIAN_LIBRARIES).join('|');
  exitWithError(`name a library and a command: on-library.mjs <${choices}> COMMAND...`);
}

await runScript(async () => {
  const variables = await libraryEnvironment(root, choice, console.error);
  console.error(`Library ${choice}: ${variables.MICROCLUSTER_LIBDQLITE}`);
  const env = { ...process.env, ...variables };
  const { code, output } = await run(command, args, { env, show: true });
  // The output of the command is not captured, so this is the reason why it did not start.
  if (output !== '') console.error(`Error: ${output}`);
  process.exitCode = code;
});
