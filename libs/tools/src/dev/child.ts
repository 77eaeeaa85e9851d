/** A child process that cannot outlive this process, and whose output is read by line. */
import { spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Writable } from 'node:stream';

/** Kills a process group when its input closes. The kernel closes it even if this process gets SIGKILL. */
const WATCHDOG = 'read -r _; kill -s KILL -- "-$0"';

export interface ChildOptions {
  readonly cwd: string;
  readonly env?: NodeJS.ProcessEnv;
  readonly onLine: (line: string) => void;
  /** Opens an IPC channel to a Node process. */
  readonly onMessage?: (message: unknown) => void;
}

export interface Exit {
  readonly isSuccess: boolean;
  /** Completes a sentence, such as `exited with status 1`. */
  readonly description: string;
}

export class Child {
  /** Resolves after the last line of output. */
  readonly exited: Promise<Exit>;
  private readonly process: ChildProcess;
  private readonly watchdog: Writable | undefined;

  constructor(program: string, args: readonly string[], options: ChildOptions) {
    const { cwd, env, onLine, onMessage } = options;
    // Start a separate process group, so that the child does not get the terminal's Ctrl-C.
    this.process = spawn(program, args, {
      cwd,
      env,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe', ...(onMessage ? (['ipc'] as const) : [])],
    });
    this.watchdog = this.pid === undefined ? undefined : startWatchdog(WATCHDOG, String(this.pid));
    for (const input of [this.process.stdout, this.process.stderr]) {
      if (input) createInterface({ input }).on('line', onLine);
    }
    if (onMessage) this.process.on('message', onMessage);
    // Kill the child's own children, which would keep its output open.
    this.process.once('exit', () => this.kill());
    this.exited = new Promise((resolve) => {
      this.process.on('error', ({ message }) => {
        resolve({ isSuccess: false, description: `could not be started: ${message}` });
      });
      this.process.once('close', (status, signal) => {
        const description = signal ? `was killed by ${signal}` : `exited with status ${status}`;
        resolve({ isSuccess: status === 0, description });
      });
    });
  }

  get pid(): number | undefined {
    return this.process.pid;
  }

  /** Waits for the exit, and kills the process if `signal` aborts first. */
  async wait(signal: AbortSignal): Promise<Exit> {
    const kill = (): void => this.kill();
    if (signal.aborted) kill();
    signal.addEventListener('abort', kill);
    return this.exited.finally(() => signal.removeEventListener('abort', kill));
  }

  /** Sends SIGTERM, and calls `onTimeout` if the process is still running after `graceMs`. */
  async stop(graceMs: number, onTimeout: () => void): Promise<Exit> {
    this.process.kill('SIGTERM');
    const timer = setTimeout(onTimeout, graceMs);
    return this.exited.finally(() => clearTimeout(timer));
  }

  /** Kills the process and its children. */
  kill(): void {
    this.watchdog?.destroy();
  }
}

/** Starts a shell script that outlives this process. It gets `argument` as `$0`, and the result is its input. */
export function startWatchdog(script: string, argument: string): Writable {
  return spawn('/bin/sh', ['-c', script, argument], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  }).stdin;
}
