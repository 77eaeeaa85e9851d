/** One run of a member's process, from start to exit. */
import { fork, type ChildProcess } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { createRequire } from 'node:module';
import { types } from 'node:util';
import { logFileOf } from '../member-log.js';
import { startWatchdog } from './watchdog.js';
import type { MemberLaunch } from './member-launch.js';
import { exportsOf } from './module-file.js';
import { parseFromMember, type FromMember, type ToMember } from './messages.js';

/** A request that is waiting for its response. */
interface Pending {
  readonly resolve: (leads: boolean) => void;
  readonly reject: (reason: unknown) => void;
}

export class MemberProcess {
  /** Resolves when the application is running. Rejects with its startup error, or if the process exits first. */
  readonly started: Promise<void>;
  /** Resolves with a description such as `exit code 0` or `signal SIGKILL`. */
  readonly exited: Promise<string>;
  private readonly child: ChildProcess;
  private readonly pending = new Map<number, Pending>();
  private nextRequest = 1;
  private onStarted: (failure?: Error) => void = () => undefined;

  constructor(private readonly launch: MemberLaunch) {
    this.started = new Promise((resolve, reject) => {
      this.onStarted = (failure) => (failure === undefined ? resolve() : reject(failure));
    });
    // Prevent an unhandled rejection, because a caller that stops the member during startup does not await this promise.
    this.started.catch(() => undefined);
    this.child = forkMember(launch);
    const { pid } = this.child;
    const release = pid === undefined ? () => undefined : startWatchdog(pid);
    this.exited = endOf(this.child).then((how) => {
      release();
      const failure = new Error(`The process of member ${launch.plan.name} ended with ${how}`);
      this.onStarted(failure);
      for (const { reject } of this.pending.values()) reject(failure);
      return how;
    });
    this.child.on('message', (value: unknown) => {
      this.receive(parseFromMember(value, 'message')).catch(this.onStarted);
    });
    const { plan, application, daemon, routes = {} } = launch;
    this.send({
      type: 'start',
      plan,
      application: exportsOf(application),
      daemon: daemon(),
      routes,
    });
  }

  /** `undefined` if the process could not be spawned. */
  get pid(): number | undefined {
    return this.child.pid;
  }

  /**
   * Whether the member is the database leader.
   *
   * @throws Error if the process exits or `signal` aborts first
   */
  leads(signal: AbortSignal): Promise<boolean> {
    const request = this.nextRequest++;
    const response = new Promise<boolean>((resolve, reject) => {
      this.pending.set(request, { resolve, reject });
      signal.addEventListener('abort', () => reject(signal.reason), { once: true });
      if (signal.aborted) reject(signal.reason);
      else this.send({ type: 'leads', request });
    });
    return response.finally(() => this.pending.delete(request));
  }

  /** Sends SIGTERM, as a service manager would. */
  terminate(): void {
    this.child.kill('SIGTERM');
  }

  /** Signals the member's process group: its own process, its database process, and any children. */
  signalAll(signal: NodeJS.Signals): void {
    const { pid } = this.child;
    if (pid === undefined || this.child.exitCode !== null || this.child.signalCode !== null) return;
    try {
      process.kill(-pid, signal);
    } catch (error) {
      // The process has just exited. macOS reports EPERM until it is reaped.
      const code = types.isNativeError(error) && 'code' in error && error.code;
      if (code !== 'ESRCH' && code !== 'EPERM') throw error;
    }
  }

  private async receive(message: FromMember): Promise<void> {
    switch (message.type) {
      case 'started':
        this.onStarted();
        break;
      case 'failed':
        this.onStarted(new Error(message.reason));
        break;
      case 'leads':
        this.pending.get(message.request)?.resolve(message.leads);
        break;
      case 'address': {
        const { purpose } = message;
        const address = await this.launch.addresses.addressOf(purpose);
        this.send({ type: 'address', purpose, address });
        break;
      }
    }
  }

  private send(message: ToMember): void {
    // Send errors are ignored, because pending requests are rejected when the process exits.
    if (this.child.connected) this.child.send(message, () => undefined);
  }
}

function forkMember({ plan, env, execArgv }: MemberLaunch): ChildProcess {
  const entry = createRequire(import.meta.url).resolve('@microcluster/testing/member-process');
  const log = openSync(logFileOf(plan), 'a');
  try {
    return fork(entry, [], {
      // A separate process group, so that all its processes can be signaled together.
      detached: true,
      env: { ...process.env, ...env },
      execArgv: [...execArgv],
      serialization: 'advanced',
      stdio: ['ignore', log, log, 'ipc'],
    });
  } finally {
    closeSync(log);
  }
}

function endOf(child: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    child.once('exit', (code, signal) => {
      resolve(signal === null ? `exit code ${code}` : `signal ${signal}`);
    });
    child.on('error', (error) => {
      if (child.pid === undefined) resolve(error.message);
    });
  });
}
