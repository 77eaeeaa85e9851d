/** Generates a project with this clone's packages: `npm run create -- DIR`. Runs the setup and the build first. */
import { setUpAndBuild } from './build.mjs';
import { exitWithError } from './options.mjs';

await setUpAndBuild({ embedded: false, interop: false }).catch((error) =>
  exitWithError(error.message),
);
// npm runs scripts in the repository, not in the folder in which it was called.
process.chdir(process.env['INIT_CWD'] ?? '.');
await import('../libs/create/dist/main.js');
