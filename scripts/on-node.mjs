/**
 * Runs a command on another version of Node from the npm registry: `node scripts/on-node.mjs 22 npm test`.
 * Run `npm run setup` first.
 */
import './require-node.mjs';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { run, tail } from '../libs/engine/support/run.mjs';

const [version, command, ...args] = process.argv.slice(2);
if (version === undefined || !/^\d+(\.\d+)*$/.test(version) || command === undefined) {
  console.error(
    'Error: specify a Node version and a command, for example: on-node.mjs 22 npm run demo',
  );
  process.exit(1);
}

const folder = await mkdtemp(join(tmpdir(), 'microcluster-node-'));
try {
  const node = await fetchNode(folder, version);
  const { output } = await run(node, ['--version']);
  console.log(`Node ${output.trim()}`);
  const PATH = [dirname(node), process.env.PATH].join(delimiter);
  const { code } = await run(command, args, { env: { ...process.env, PATH }, show: true });
  process.exitCode = code;
} catch (error) {
  console.error(`Error: ${error.message}`);
  process.exitCode = 1;
} finally {
  await rm(folder, { recursive: true, force: true });
}

/**
 * Installs Node and returns the path of the binary. The `node` package only runs an install script that fetches the
 * platform's package, so this installs the platform's package directly.
 */
async function fetchNode(prefix, wanted) {
  await writeFile(join(prefix, 'package.json'), '{"private":true}');
  const name = `node-${process.platform}-${process.arch}`;
  const quiet = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  const install = await run('npm', ['install', ...quiet, `${name}@${wanted}`], { cwd: prefix });
  const binary = join(prefix, 'node_modules', name, 'bin', 'node');
  if (install.code !== 0 || !existsSync(binary)) {
    throw new Error(`npm install ${name}@${wanted} did not install Node:\n${tail(install.output)}`);
  }
  return binary;
}
