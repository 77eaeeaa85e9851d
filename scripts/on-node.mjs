/**
 * Runs a command on another version of Node from the npm registry: `node scripts/on-node.mjs 22 npm run demo`.
 * The version `pinned` is the release that the scripts install.
 */
import './require-node.mjs';
import { delimiter } from 'node:path';
import { run } from '../libs/engine/support/run.mjs';
import { runScript } from './options.mjs';
import { cachedNode, NODE_VERSION } from './setup/cached-packages.mjs';

const [wanted, command, ...args] = process.argv.slice(2);
const version = wanted === 'pinned' ? NODE_VERSION : wanted;
if (version === undefined || !/^\d+(\.\d+)*$/.test(version) || command === undefined) {
  console.error(
    'Error: specify a Node version and a command, for example: on-node.mjs 22 npm run demo',
  );
  process.exit(1);
}

await runScript(async () => {
  const PATH = [await cachedNode(version, () => undefined), process.env.PATH].join(delimiter);
  const options = { env: { ...process.env, PATH }, show: true };
  console.log(`Node ${(await run('node', ['--version'], { env: options.env })).output.trim()}`);
  process.exitCode = (await run(command, args, options)).code;
});
