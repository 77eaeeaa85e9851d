/** Runs HAProxy with the configuration of docs/operate/client-address.md, for the benchmark and the tests. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runOrThrow } from '../../libs/engine/support/run.mjs';

const GUIDE = new URL('../../docs/operate/client-address.md', import.meta.url);

/**
 * HAProxy accepts connections soon after this resolves. Each response names its member in the header `x-member`.
 *
 * @param {{program: string, directory: string, address: string, prefix?: readonly string[],
 *   members: readonly {address: string, probes: string}[], edit?: (config: string) => string,
 *   keepsUser?: boolean}} options
 *   `members` replaces the guide's n1 to n3, and `probes` is a metrics address. `prefix` must replace itself with HAProxy.
 *   `keepsUser` keeps the guide's `user` and `group`, which need root and clear the parent's death signal.
 * @returns {Promise<{pid: number, close: () => Promise<void>}>}
 */
export async function startHaproxy(options) {
  const { program, directory, address, prefix = [], members, edit, keepsUser = false } = options;
  const [, documented] = /^```text\n(# \/etc\/haproxy.*?)^```/ms.exec(
    await readFile(GUIDE, 'utf8'),
  );
  const config = documented
    .replaceAll(/^  (user|group) haproxy\n/gm, (line) => (keepsUser ? line : ''))
    .replace('bind :80', `bind ${address}\n  http-response set-header x-member %s`)
    .replaceAll(/192\.0\.2\.(\d):3000 check port 9464/g, (_, number) => {
      const member = members[number - 1];
      return `${member.address} check addr ${member.probes.replace(':', ' port ')}`;
    })
    .replaceAll(/192\.0\.2\.(\d):9464/g, (_, number) => members[number - 1].probes);
  const file = join(await mkdtemp(join(directory, 'haproxy-')), 'haproxy.cfg');
  await writeFile(file, `global\n  maxconn 500\n${edit?.(config) ?? config}`);
  await runOrThrow(program, ['-c', '-f', file]);
  // The kernel ends HAProxy if this process is killed.
  const [command, ...args] = [
    ...prefix,
    'setpriv',
    '--pdeathsig',
    'KILL',
    program,
    '-db',
    '-f',
    file,
  ];
  const child = spawn(command, args, { stdio: 'ignore' });
  const exited = once(child, 'exit');
  return {
    pid: child.pid,
    async close() {
      child.kill('SIGKILL');
      await exited;
    },
  };
}
