/**
 * Prints a `PATH` on which `node` is the supported version, for `npm run demo`, `npm test` and `.ci/run`. On Linux with
 * an older Node, from 20.19 on, it first installs that version into the cache.
 */
import { delimiter, join } from 'node:path';
import { run } from '../libs/engine/support/run.mjs';
import { isNodeAtLeast, isNodeSupported } from './node-version.mjs';
import { runScript } from './options.mjs';
import { cachedNode, NODE_VERSION } from './setup/cached-packages.mjs';
import { installSystemPackages } from './setup/system-packages.mjs';

if (!isNodeSupported && isNodeAtLeast(20, 19) && process.platform === 'linux') {
  await runScript(async () => {
    const folder = await cachedNode(NODE_VERSION, console.error);
    const { code, output } = await run(join(folder, 'node'), ['--version']);
    // A minimal Debian lacks this library, which Node needs since version 25.
    if (code !== 0 && (await installSystemPackages(['libatomic1'])) !== undefined) {
      throw new Error(`Node ${NODE_VERSION} does not start. Install libatomic1.\n${output}`);
    }
    console.error(`Using Node ${NODE_VERSION} from ${folder}. Other commands need it on the PATH.`);
    console.log([folder, process.env.PATH].join(delimiter));
  });
} else {
  await import('./require-node.mjs');
  console.log(process.env.PATH);
}
