/** Installs the npm packages of package-lock.json if they are missing. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { run, tail } from '../../libs/engine/support/run.mjs';

/**
 * Whether the installed packages match package-lock.json. Optional packages may be missing.
 *
 * @param {string} root the folder that contains node_modules
 * @param {string} [manifests] the folder that contains package-lock.json. Default: `root`
 */
export function packagesAreInstalled(root, manifests = root) {
  const installed = read(join(root, 'node_modules', '.package-lock.json'));
  const wanted = read(join(manifests, 'package-lock.json'));
  if (!installed || !wanted) return false;
  return Object.entries(wanted.packages).every(([path, entry]) => {
    if (!path.includes('node_modules/') || entry.optional || entry.devOptional) return true;
    if (!existsSync(join(root, path))) return false;
    return entry.link || installed.packages[path]?.version === entry.version;
  });
}

/**
 * Runs `npm ci` without install scripts. Only sqlite3 needs one, and it is compiled separately, so that nothing is
 * downloaded from outside npm and a compiler failure does not undo the installation.
 *
 * @param {string} root
 * @throws {Error} with the last lines of npm's output
 */
export async function installPackages(root) {
  const npm = process.env['npm_execpath'];
  const args = ['ci', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  // The build needs peers and development dependencies, whatever ~/.npmrc or NODE_ENV say.
  args.push('--no-legacy-peer-deps', '--include=dev');
  // Yarn puts its own path into npm_execpath.
  const { code, output } = npm?.endsWith('npm-cli.js')
    ? await run(process.execPath, [npm, ...args], { cwd: root })
    : await run('npm', args, { cwd: root });
  if (code !== 0) throw new Error(`npm ci failed:\n${tail(output)}`);
}

function read(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return undefined;
  }
}
