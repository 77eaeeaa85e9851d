/** Runs the example programs of Go Microcluster on Nest members' state directories. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { ciTool } from '../support/ci-tool.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { mappedLibraries } from '../support/mapped-libraries.js';
import { ProcessGroups } from '../support/process-group.js';

/** `GO_MICROCLUSTER` names a folder with another build. */
const FOLDER = process.env['GO_MICROCLUSTER'] ?? dirname((await ciTool('microd')) ?? '');
const START_TIMEOUT_MS = 120_000;
const STOP_TIMEOUT_MS = 60_000;
const COMMAND_TIMEOUT_MS = 120_000;

/** Names the missing programs, or returns `undefined` if the tests can run. */
export function missingMicrocluster(): string | undefined {
  if (FOLDER === '.') return 'run node scripts/ci-tools.mjs go-microcluster';
  const missing = ['microd', 'microctl'].filter((name) => !existsSync(join(FOLDER, name)));
  return missing.length === 0 ? undefined : `no ${missing.join(' and ')} in ${FOLDER}`;
}

/** The Go daemon of a member. Our daemon must not run at the same time. */
export class GoDaemon {
  readonly #groups = new ProcessGroups('the daemon in Go');
  #process: ChildProcess | undefined;

  constructor(readonly member: Daemon) {}

  /** Starts it and waits until it is ready. Rejects if it runs a library with our patches. */
  async start(): Promise<void> {
    const { name, stateDir, logFile } = this.member;
    const log = openSync(logFile, 'a');
    const child = spawn(join(FOLDER, 'microd'), ['--state-dir', stateDir, '--heartbeat', '2s'], {
      detached: true,
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    this.#groups.add(child);
    this.#process = child;
    await eventually(`${name} in Go to be ready`, START_TIMEOUT_MS, async () => {
      const { status, error } = await this.member.request('GET', '/core/1.0/ready');
      if (status !== 200) throw new Error(`${error}\n${await this.member.log()}`);
    });
    await requireUnpatched(Number(child.pid));
  }

  /** Stops the daemon with SIGTERM, as systemd does. */
  async stop(): Promise<void> {
    const child = this.#process;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, 'exit', { signal: AbortSignal.timeout(STOP_TIMEOUT_MS) });
    child.kill('SIGTERM');
    await ended;
  }

  /** Kills the daemon and its children. */
  destroy(): Promise<void> {
    return this.#groups.destroy();
  }
}

/** Users of Go Microcluster have neither our libdqlite nor our SQLite, and both have symbols with our prefix. */
async function requireUnpatched(pid: number): Promise<void> {
  const files = await mappedLibraries(pid);
  expect(files).toContainEqual(expect.stringContaining('/libdqlite.so'));
  for (const file of files) {
    expect((await readFile(file)).includes('microcluster_'), `${file} is patched`).toBe(false);
  }
}

/** Runs Go's `microctl` against either kind of daemon. Rejects with its output if it fails. */
export async function goControl(
  { stateDir }: Daemon,
  args: readonly string[],
  input = '',
): Promise<string> {
  const running = promisify(execFile)(
    join(FOLDER, 'microctl'),
    ['--state-dir', stateDir, ...args],
    { timeout: COMMAND_TIMEOUT_MS },
  );
  running.child.stdin?.end(input);
  return (await running).stdout;
}
