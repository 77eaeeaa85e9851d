/** Generates a project with this clone's packages: `npm run create -- DIR`. Runs the setup and the build first. */
import { setUpAndBuild } from './build.mjs';
import { callersPath, exitWithError } from './options.mjs';

await setUpAndBuild({ embedded: false, interop: false }).catch((error) =>
  exitWithError(error.message),
);
process.chdir(callersPath('.'));
await import('../libs/create/dist/main.js');
