/** A writable overlay of this machine's root, with its own processes and network. All changes stay in memory. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { createInterface } from 'node:readline';
import { eventually } from '../support/eventually.js';
import type { Host } from '../support/hosts.js';
import { runFile } from '../support/programs.js';

const NAMESPACES = ['--mount', '--pid', '--net', '--uts'];
const UNSHARE = [...NAMESPACES, '--fork', '--kill-child', 'sh', '-ec'];
const ENVIRONMENT = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' };

const MOUNT = `
read -r pid rest < /proc/self/stat
ip link set lo up
mount -t tmpfs tmpfs /mnt
mkdir /mnt/upper /mnt/work /mnt/root
mount -t overlay -o lowerdir=/,upperdir=/mnt/upper,workdir=/mnt/work overlay /mnt/root
mount -t proc proc /mnt/root/proc
for folder in dev run tmp; do mount -t tmpfs tmpfs /mnt/root/$folder; done
for device in null urandom; do cp -a /dev/$device /mnt/root/dev; done
cp /etc/hosts /etc/resolv.conf /mnt/root/etc --remove-destination
mount --bind -o ro "$0" /mnt/root/mnt`;

/** Changes the root, then prints its process ID outside the namespace, and exits when its input ends. */
const ENTER = `${MOUNT}
exec chroot /mnt/root sh -c 'echo "$0"; exec cat' "$pid"`;

/**
 * Like {@link ENTER}, but runs the systemd in the folder `$2` inside the new cgroup `$1`. It starts only the journal,
 * and can change neither the kernel's settings nor the clock.
 */
const BOOT = `${MOUNT}
echo 0 > "$1/cgroup.procs"
cd /mnt/root
tar -cC "$2" . | tar -x --keep-directory-symlink
rm -rf etc/systemd/system/* usr/lib/systemd/system/*.wants usr/lib/systemd/system-generators etc/fstab
mkdir usr/lib/systemd/system/sysinit.target.wants
ln -s ../systemd-journald.service usr/lib/systemd/system/sysinit.target.wants
ln -s /dev/null etc/systemd/system/systemd-journald-audit.socket
tr -d - < /proc/sys/kernel/random/uuid > etc/machine-id
cp -a /dev/zero /dev/random /dev/full /dev/tty dev
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
uname -n > etc/hostname
mount -t sysfs -o ro sysfs sys
mount --bind -o ro proc/sys proc/sys
pivot_root . media
umount --lazy /media
exec unshare --cgroup sh -ec 'mount -t cgroup2 cgroup2 /sys/fs/cgroup; echo "$0"
  exec env -i container=other setpriv --bounding-set -sys_boot,-sys_module,-sys_time /lib/systemd/systemd --unit multi-user.target' "$pid"`;

/** This process's cgroup in the unified hierarchy, if the machine has one. */
const OWN_CGROUP = spawnSync(
  'sh',
  ['-c', 'printf %s "$(findmnt -nft cgroup2 -o TARGET)$(sed -n s/^0:://p /proc/self/cgroup)"'],
  { encoding: 'utf8' },
).stdout;

/** Whether {@link ThrowawayRoot.create} works here. It needs root, overlayfs and `iproute2`. */
export const canCreateRoot =
  spawnSync('unshare', [...UNSHARE, ENTER, import.meta.dirname], { input: '' }).status === 0;

/** Whether {@link ThrowawayRoot.boot} works here too. It needs a writable cgroup2. */
export const canBootRoot =
  canCreateRoot && spawnSync('test', ['-w', `${OWN_CGROUP}/cgroup.procs`]).status === 0;

export class ThrowawayRoot implements AsyncDisposable {
  private constructor(
    private readonly holder: ChildProcess,
    private readonly pid: string,
    private readonly cgroup?: string,
  ) {}

  /** @param shared a folder that appears read-only at `/mnt` */
  static create(shared: string): Promise<ThrowawayRoot> {
    return ThrowawayRoot.heldBy(spawn('unshare', [...UNSHARE, ENTER, shared]));
  }

  /**
   * Starts a root whose first process is systemd.
   *
   * @param host provides the network and the host name
   * @param systemd a folder with the unpacked Debian package
   */
  static async boot(shared: string, host: Host, systemd: string): Promise<ThrowawayRoot> {
    const cgroup = await mkdtemp(join(OWN_CGROUP, 'microcluster-'));
    const args = [...UNSHARE.filter((arg) => arg !== '--net'), BOOT, shared, cgroup, systemd];
    let root: ThrowawayRoot | undefined;
    try {
      const booted = (root = await ThrowawayRoot.heldBy(host.spawn('unshare', args), cgroup));
      await eventually('systemd', 60_000, () =>
        booted.run('systemctl is-active multi-user.target'),
      );
      return booted;
    } catch (error) {
      await (root?.[Symbol.asyncDispose]() ?? rmdir(cgroup));
      throw error;
    }
  }

  private static async heldBy(holder: ChildProcess, cgroup?: string): Promise<ThrowawayRoot> {
    for await (const pid of createInterface(holder.stdout)) {
      return new ThrowawayRoot(holder, pid, cgroup);
    }
    throw new Error(`Cannot create the root: ${await text(holder.stderr)}`);
  }

  /**
   * Runs shell commands as root, with a minimal environment as under sudo.
   *
   * @returns their standard output and standard error
   * @throws Error with that output if a command fails
   */
  async run(script: string): Promise<string> {
    const enter = ['--target', this.pid, ...NAMESPACES, '--cgroup', '--root', '--wd'];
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
    if (this.holder.exitCode === null && this.holder.signalCode === null) {
      process.kill(Number(this.pid), 'SIGKILL');
      await once(this.holder, 'exit');
    }
    if (this.cgroup !== undefined) await runFile('find', [this.cgroup, '-type', 'd', '-delete']);
  }
}
