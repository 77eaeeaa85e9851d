/** Installs system packages with apt, if that needs no password. */
import { hasProgram, run, tail } from '../../libs/engine/support/run.mjs';

let updated = false;

/**
 * Installs packages if this user is root or has passwordless sudo.
 *
 * @param {readonly string[]} packages
 * @returns {Promise<string | undefined>} the reason for a failure, or undefined on success
 */
export async function installSystemPackages(packages) {
  if (!(await hasProgram('apt-get'))) return 'this system has no apt-get';
  const root = process.getuid?.() === 0;
  if (!root && (await run('sudo', ['-n', 'true'])).code !== 0) {
    return 'it needs root, and sudo would prompt for a password';
  }
  const apt = (...args) => {
    const command = [
      'apt-get',
      '-o',
      'DPkg::Lock::Timeout=300',
      '-o',
      'Acquire::Retries=2',
      ...args,
    ];
    const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
    return root
      ? run(command[0], command.slice(1), { env })
      : run('sudo', ['-n', 'DEBIAN_FRONTEND=noninteractive', ...command]);
  };
  if (!updated) {
    updated = true;
    const update = await apt('update');
    if (update.code !== 0) return `apt-get update failed:\n${tail(update.output, 5)}`;
  }
  const install = await apt('install', '-y', '--no-install-recommends', ...packages);
  if (install.code !== 0) return `apt-get install failed:\n${tail(install.output, 5)}`;
  return undefined;
}
