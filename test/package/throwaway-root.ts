/** A writable overlay of this machine's root, with its own processes and network. All changes stay in memory. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { createInterface } from 'node:readline';
import type { Host } from '../support/hosts.js';

const NAMESPACES = ['--mount', '--pid', '--net', '--uts'];
const UNSHARE = [...NAMESPACES, '--fork', '--kill-child', 'sh', '-ec'];
const ENVIRONMENT = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' };

/** Changes the root, then prints its process ID outside the namespace, and exits when its input ends. */
const ENTER = `
read -r pid rest < /proc/self/stat
ip link set lo up
mount -t tmpfs tmpfs /mnt
mkdir /mnt/upper /mnt/work /mnt/root
mount -t overlay -o lowerdir=/,upperdir=/mnt/upper,workdir=/mnt/work overlay /mnt/root
mount -t proc proc /mnt/root/proc
for folder in dev run tmp; do mount -t tmpfs tmpfs /mnt/root/$folder; done
for device in null urandom; do cp -a /dev/$device /mnt/root/dev; done
cp /etc/hosts /etc/resolv.conf /mnt/root/etc --remove-destination
mount --bind -o ro "$0" /mnt/root/mnt
exec chroot /mnt/root sh -c 'echo "$0"; exec cat' "$pid"`;

/** Whether {@link ThrowawayRoot.create} works here. It needs root, overlayfs and `iproute2`. */
export const canCreateRoot =
  spawnSync('unshare', [...UNSHARE, ENTER, import.meta.dirname], { input: '' }).status === 0;

export class ThrowawayRoot implements AsyncDisposable {
  private constructor(
    private readonly holder: ChildProcess,
    private readonly pid: string,
  ) {}

  /**
   * @param shared a folder that appears read-only at `/mnt`
   * @param host provides the network and the host name. Default: only loopback.
   */
  static async create(shared: string, host?: Host): Promise<ThrowawayRoot> {
    const args = [...UNSHARE, ENTER, shared];
    const holder =
      host?.spawn(
        'unshare',
        args.filter((arg) => arg !== '--net'),
      ) ?? spawn('unshare', args);
    for await (const pid of createInterface(holder.stdout)) return new ThrowawayRoot(holder, pid);
    throw new Error(`Cannot create the root: ${await text(holder.stderr)}`);
  }

  /**
   * Runs shell commands as root, with a minimal environment as under sudo.
   *
   * @returns their standard output and standard error
   * @throws Error with that output if a command fails
   */
  async run(script: string): Promise<string> {
    const enter = ['--target', this.pid, ...NAMESPACES, '--root', '--wd'];
    const child = spawn('nsenter', [...enter, 'sh', '-ec', `exec 2>&1\n${script}`], {
      env: ENVIRONMENT,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const [output] = await Promise.all([text(child.stdout), once(child, 'exit')]);
    if (child.exitCode !== 0) throw new Error(`${script}\nfailed:\n${output}`);
    return output;
  }

  /** The kernel kills all processes of the namespace when its first one exits. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.holder.stdin?.end();
    if (this.holder.exitCode === null) await once(this.holder, 'exit');
  }
}
