/** Runs an image on a simulated host: as its user, in a read-only root, and as process 1 of its own PID namespace. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { eventually } from '../support/eventually.js';
import type { Host } from '../support/hosts.js';
import type { Image } from './image.js';
import { run, TIMEOUT_MS } from './run.js';

/** The arguments are the root, the user, a source, target and mode for each mount, `--`, and the command. */
const START = `set -e
root=$1 user=$2; shift 2
mount --bind -o ro "$root" "$root"
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
while [ "$1" != -- ]; do mount --bind -o "$3" "$1" "$root$2"; shift 3; done
shift
exec setpriv --no-new-privs chroot --userspec="$user" --groups="\${user#*:}" "$root" "$@"`;

export interface Mount {
  readonly source: string;
  readonly target: string;
  readonly readOnly?: boolean | undefined;
}

export interface ContainerOptions {
  readonly environment?: Readonly<Record<string, string>> | undefined;
  readonly mounts: readonly Mount[];
  /** Replaces the image's `CMD`. */
  readonly command?: readonly string[] | undefined;
  /** `uid:gid`. Default: the image's user. */
  readonly user?: string;
}

export class Container {
  /** Resolves with the exit status and everything that the container has printed. */
  readonly exited: Promise<{ readonly code: number | null; readonly log: string }>;
  private readonly child: ChildProcess;
  private readonly user: string;
  private readonly withEnvironment: readonly string[];

  constructor({ root, config }: Image, host: Host, options: ContainerOptions) {
    const variables = Object.entries(options.environment ?? {}).map((entry) => entry.join('='));
    // The volumes are in the temporary folder, which may be on a tmpfs.
    variables.push('STATE_DIR_ALLOW_TMPFS=1');
    this.withEnvironment = ['/usr/bin/env', '--ignore-environment', ...config.Env, ...variables];
    this.user = options.user ?? config.User;
    const names = ['/etc/hosts', '/etc/resolv.conf'].map((file) => ({
      source: file,
      target: file,
    }));
    const mounts = [...names, ...options.mounts].flatMap(({ source, target, readOnly }: Mount) => [
      source,
      target,
      readOnly ? 'ro' : 'rw',
    ]);
    const command = [
      ...this.withEnvironment,
      ...config.Entrypoint,
      ...(options.command ?? config.Cmd),
    ];
    const start = [
      'sh',
      '-c',
      `exec 2>&1; ${START}`,
      'sh',
      root,
      this.user,
      ...mounts,
      '--',
      ...command,
    ];
    this.child = host.spawn('unshare', ['--mount', '--pid', '--fork', ...start]);
    const { stdout } = this.child;
    this.exited = Promise.all([once(this.child, 'exit'), stdout ? text(stdout) : '']).then(
      ([[code], log]) => ({ code, log }),
    );
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** Like `docker exec`. @throws Error if the command fails */
  async exec(...command: string[]): Promise<string> {
    if (!this.isRunning) throw new Error(`the container has exited:\n${(await this.exited).log}`);
    const [uid, gid] = this.user.split(':');
    const target = [`--target=${await this.firstProcess()}`, '--all', '--root', '--wd'];
    const user = [`--setuid=${uid}`, `--setgid=${gid}`];
    return run('nsenter', [...target, ...user, ...this.withEnvironment, ...command]);
  }

  /** Sends SIGTERM to process 1 only, as an engine does, and waits for the exit. */
  async stop(): Container['exited'] {
    if (this.isRunning) process.kill(await this.firstProcess(), 'SIGTERM');
    await eventually('the container to stop', TIMEOUT_MS, () => {
      if (this.isRunning) throw new Error('it is running');
    });
    return this.exited;
  }

  /** The ID of process 1 outside the container, once it runs the entry point and has started the command. */
  private firstProcess(): Promise<number> {
    return eventually('the container to start', TIMEOUT_MS, async () => {
      const first = await firstChildOf(this.child.pid);
      if ((await readFile(`/proc/${first}/comm`, 'utf8')) === 'sh\n')
        throw new Error('it is mounting');
      await firstChildOf(first);
      return first;
    });
  }
}

async function firstChildOf(pid: number | undefined): Promise<number> {
  const children = await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8');
  if (children === '') throw new Error(`process ${pid} has no child`);
  return Number.parseInt(children, 10);
}
