/** A writable overlay of this machine's root, with its own processes and network. All changes stay in memory. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { createInterface } from 'node:readline';
import { eventually } from '../support/eventually.js';
import type { Host } from '../support/hosts.js';
import { runFile } from '../support/programs.js';

const NAMESPACES = ['--mount', '--pid', '--net', '--uts'];
const UNSHARE = [...NAMESPACES, '--fork', '--kill-child', 'sh', '-ec'];
const ENVIRONMENT = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' };

/**
 * Starts with the changes in the folder `$2`, if there is one. With `auto-update`, each installation would index all
 * manual pages of this machine again.
 */
const OVERLAY = `
mount -t tmpfs tmpfs /mnt
mkdir /mnt/upper /mnt/work /mnt/root
[ -z "$2" ] || cp -a "$2/." /mnt/upper
mount -t overlay -o lowerdir=/,upperdir=/mnt/upper,workdir=/mnt/work overlay /mnt/root
cp /etc/hosts /etc/resolv.conf /mnt/root/etc --remove-destination
rm -f /mnt/root/var/lib/man-db/auto-update
mount --bind -o ro "$0" /mnt/root/mnt`;

/** Mounts what a machine loses with its power. */
const VOLATILE = `
read -r pid rest < /proc/self/stat
ip link set lo up
mount -t proc proc /mnt/root/proc
for folder in dev run tmp; do mount -t tmpfs tmpfs /mnt/root/$folder; done
for device in null urandom; do cp -a /dev/$device /mnt/root/dev; done`;

/** Changes the root, then prints its process ID outside the namespace, and exits when its input ends. */
const ENTER = `${OVERLAY}${VOLATILE}
exec chroot /mnt/root sh -c 'echo "$0"; exec cat' "$pid"`;

/** Installs the systemd in the folder `$1` with only the journal enabled, and holds the files like {@link ENTER}. */
const DISK = `${OVERLAY}
cd /mnt/root
tar -cC "$1" . | tar -x --keep-directory-symlink
rm -rf etc/systemd/system/* usr/lib/systemd/system/*.wants usr/lib/systemd/system-generators etc/fstab
mkdir usr/lib/systemd/system/sysinit.target.wants
ln -s ../systemd-journald.service usr/lib/systemd/system/sysinit.target.wants
ln -s /dev/null etc/systemd/system/systemd-journald-audit.socket
tr -d - < /proc/sys/kernel/random/uuid > etc/machine-id
uname -n > etc/hostname
echo $$
exec cat`;

/** Holds a copy of a {@link DISK}. */
const COPIED_DISK = `${OVERLAY}
echo $$
exec cat`;

/** Runs the systemd of a {@link DISK} inside the cgroup `$0`. It can change neither the kernel's settings nor the clock. */
const BOOT = `${VOLATILE}
echo 0 > "$0/cgroup.procs"
cd /mnt/root
cp -a /dev/zero /dev/random /dev/full /dev/tty dev
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
mount -t sysfs -o ro sysfs sys
mount --bind -o ro proc/sys proc/sys
pivot_root . media
umount --lazy /media
exec unshare --cgroup sh -ec 'mount -t cgroup2 cgroup2 /sys/fs/cgroup; echo "$0"
  exec env -i container=other setpriv --bounding-set -sys_boot,-sys_module,-sys_time /lib/systemd/systemd --unit multi-user.target' "$pid"`;

/** Shell commands after which apt installs only the file that it is given, and lets it start services. */
export const OFFLINE_APT = `
  rm -rf /usr/sbin/policy-rc.d /var/lib/apt/lists/* /etc/apt/apt.conf.d/*
  echo 'APT::Get::Assume-Yes "1"; Dpkg::Use-Pty "0";' > /etc/apt/apt.conf`;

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

/** A process that holds namespaces, and the ID of the process inside them. */
interface Holder {
  readonly child: ChildProcess;
  readonly pid: string;
}

export class ThrowawayRoot implements AsyncDisposable {
  private init: Holder | undefined;
  private cgroup: string | undefined;

  private constructor(private readonly machine?: { host: Host; disk: Holder }) {}

  /** @param shared a folder that appears read-only at `/mnt` */
  static async create(shared: string): Promise<ThrowawayRoot> {
    const root = new ThrowawayRoot();
    root.init = await started(spawn('unshare', [...UNSHARE, ENTER, shared]));
    return root;
  }

  /**
   * Starts a root whose first process is systemd.
   *
   * @param host provides the network and the host name
   * @param systemd a folder with the unpacked Debian package
   */
  static boot(shared: string, host: Host, systemd: string): Promise<ThrowawayRoot> {
    return ThrowawayRoot.bootFrom(host, [DISK, shared, systemd]);
  }

  /** Starts another machine from a copy of this one's disk, including its host name and `machine-id`. */
  bootCopy(shared: string, host: Host): Promise<ThrowawayRoot> {
    const changes = `/proc/${this.machine?.disk.pid}/root/mnt/upper`;
    return ThrowawayRoot.bootFrom(host, [COPIED_DISK, shared, '', changes]);
  }

  private static async bootFrom(host: Host, script: readonly string[]): Promise<ThrowawayRoot> {
    const disk = await started(host.spawn('unshare', ['--mount', 'sh', '-ec', ...script]));
    const root = new ThrowawayRoot({ host, disk });
    try {
      await root.powerOn();
      return root;
    } catch (error) {
      await root[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Boots the machine from its files. */
  async powerOn(): Promise<void> {
    if (this.machine === undefined) throw new Error('This root has no systemd');
    const { host, disk } = this.machine;
    this.cgroup = await mkdtemp(join(OWN_CGROUP, 'microcluster-'));
    const unshare = ['unshare', ...UNSHARE.filter((arg) => arg !== '--net'), BOOT, this.cgroup];
    this.init = await started(host.spawn('nsenter', ['--target', disk.pid, '--mount', ...unshare]));
    await eventually('systemd', 60_000, () => this.run('systemctl is-active basic.target'));
  }

  /** Kills the first process, for which the kernel kills all others. The files stay, even those that were not flushed. */
  async powerOff(): Promise<void> {
    await kill(this.init);
    if (this.cgroup !== undefined) await runFile('find', [this.cgroup, '-type', 'd', '-delete']);
    this.cgroup = undefined;
  }

  /**
   * Runs shell commands as root, with a minimal environment as under sudo.
   *
   * @returns their standard output and standard error
   * @throws Error with that output if a command fails
   */
  async run(script: string): Promise<string> {
    const enter = ['--target', String(this.init?.pid), ...NAMESPACES, '--cgroup', '--root', '--wd'];
    const child = spawn('nsenter', [...enter, 'sh', '-ec', `exec 2>&1\n${script}`], {
      env: ENVIRONMENT,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const [output] = await Promise.all([text(child.stdout), once(child, 'exit')]);
    if (child.exitCode !== 0) throw new Error(`${script}\nfailed:\n${output}`);
    return output;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.powerOff();
    await kill(this.machine?.disk);
  }
}

async function started(child: ChildProcess): Promise<Holder> {
  for await (const pid of createInterface(child.stdout)) return { child, pid };
  throw new Error(`Cannot create the root: ${await text(child.stderr)}`);
}

async function kill(holder: Holder | undefined): Promise<void> {
  if (holder?.child.exitCode !== null || holder.child.signalCode !== null) return;
  process.kill(Number(holder.pid), 'SIGKILL');
  await once(holder.child, 'exit');
}
