/** Generates a project with this clone's packages: `npm run create -- DIR`. Runs the setup and the build first. */
import { setUpAndBuild } from './build.mjs';

try {
  await setUpAndBuild({ embedded: false, interop: false });
} catch (error) {
  console.error(`Error: ${error.message}`);
  process.exit(1);
}
// npm runs scripts in the repository, not in the folder in which it was called.
process.chdir(process.env['INIT_CWD'] ?? '.');
await import('../libs/create/dist/main.js');
