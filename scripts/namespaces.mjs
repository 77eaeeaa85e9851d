/**
 * Network namespaces for the tests and the benchmarks. They need root, `iproute2` and `util-linux`.
 *
 * A namespace has no name and no link to this machine's network. It is held by a process that exits when this one does,
 * so a killed run leaves none behind, and runs can be concurrent.
 */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { hostname } from 'node:os';
import { promisify } from 'node:util';

const TIMEOUT_MS = 60_000;
const NAMESPACES = ['--net', '--uts'];
/** Sets the host name to `$0`, and waits until its standard input closes. */
const HOLD = 'echo "$0" > /proc/sys/kernel/hostname && ip link set lo up && echo ready && exec cat';

/**
 * @typedef {object} Namespace
 * @property {number} pid identifies the namespace to `ip`, and in `/proc`
 * @property {readonly string[]} prefix runs the command that follows it in the namespace
 * @property {(...commands: string[]) => Promise<unknown>} ip runs commands of `ip` in the namespace
 * @property {() => Promise<void>} close releases the namespace, which the kernel removes with its last process
 */

/**
 * @param {...string} command what the caller needs to do in a namespace
 * @returns {string | undefined} the error that prevents this process from doing it
 */
export function findObstacle(...command) {
  const options = { timeout: TIMEOUT_MS };
  const { status, error, stderr } = spawnSync('unshare', [...NAMESPACES, ...command], options);
  return status === 0 ? undefined : (error?.message ?? String(stderr).trim());
}

/** @returns {Promise<Namespace>} a namespace with only a loopback interface */
export async function createNamespace(hostName = hostname()) {
  // Use a separate process group: after Ctrl-C, the fault harness still needs its network to finish the run.
  const holder = spawn('unshare', [...NAMESPACES, 'sh', '-c', HOLD, hostName], { detached: true });
  let problem = '';
  holder.on('error', ({ message }) => (problem += message));
  holder.stderr.on('data', (text) => (problem += text));
  const closed = new Promise((resolve) => holder.once('close', () => resolve(false)));
  const ready = new Promise((resolve) => holder.stdout.once('data', () => resolve(true)));
  const timer = setTimeout(() => holder.kill('SIGKILL'), TIMEOUT_MS);
  const isReady = await Promise.race([ready, closed]);
  clearTimeout(timer);
  const { pid } = holder;
  if (!isReady || pid === undefined) throw new Error(problem.trim() || 'unshare did not start');
  const prefix = ['nsenter', '--target', String(pid), ...NAMESPACES];
  return {
    pid,
    prefix,
    ip: (...commands) => run([...prefix, 'ip', '-batch', '-'], `${commands.join('\n')}\n`),
    async close() {
      holder.kill('SIGKILL');
      await closed;
    },
  };
}

/**
 * Connects one namespace for each host to a bridge in the namespace `hub`. The link of the host at index N is `eth0`
 * on the host, where it has no address yet, and `portN` on the hub.
 *
 * @param {readonly (string | undefined)[]} hostNames `undefined` keeps this machine's name
 * @returns {Promise<{hub: Namespace, hosts: readonly Namespace[], close: () => Promise<void>}>}
 */
export async function createBridgedNetwork(hostNames) {
  const hub = await createNamespace();
  /** @type {Namespace[]} */
  const hosts = [];
  const close = async () => void (await Promise.all([hub, ...hosts].map((it) => it.close())));
  try {
    await hub.ip('link add hub0 up type bridge');
    for (const [at, name] of hostNames.entries()) {
      const host = await createNamespace(name);
      hosts.push(host);
      await hub.ip(`link add port${at} up master hub0 type veth peer name eth0 netns ${host.pid}`);
      await host.ip('link set eth0 up');
    }
    return { hub, hosts, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/**
 * @param {readonly string[]} command
 * @returns {Promise<string>} its standard output
 * @throws {Error} with its standard error if it fails
 */
export async function run([program = '', ...args], input = '') {
  const running = promisify(execFile)(program, args, { timeout: TIMEOUT_MS });
  // The command may exit without reading its input.
  running.child.stdin?.on('error', () => undefined).end(input);
  return (await running).stdout;
}
