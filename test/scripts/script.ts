/**
 * Runs one of the repository's scripts with a private temporary folder, so that tests can see what it leaves behind.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, readdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { ProcessGroups } from '../support/process-group.js';
import { REPOSITORY } from '../support/programs.js';

export interface Script {
  /** Leads a process group, as it would in a terminal. */
  readonly child: ChildProcess;
  /** Resolves with its exit code. */
  readonly code: Promise<number | null>;
  output(): string;
  /** The contents of its temporary folder. */
  files(): string[];
  /** The command lines of its running processes, including those that outlive it. */
  processes(): string[];
}

/** @param args the arguments for Node, which runs in the repository */
export async function startScript(...args: string[]): Promise<Script> {
  const folder = await mkdtemp(join(tmpdir(), 'script-'));
  const groups = new ProcessGroups(args.join(' '));
  onTestFinished(async () => {
    await groups.destroy();
    await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  const child = spawn(process.execPath, args, {
    cwd: REPOSITORY,
    detached: true,
    env: { ...process.env, TMPDIR: folder },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  groups.add(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (chunk: string) => (output += chunk));
  }
  return {
    child,
    code: once(child, 'close').then(() => child.exitCode),
    output: () => output,
    files: () => readdirSync(folder),
    processes: () => processesIn(folder),
  };
}

function processesIn(temporaryFolder: string): string[] {
  return readdirSync('/proc')
    .filter((entry) => /^\d+$/.test(entry))
    .filter((pid) => listOf(pid, 'environ').includes(`TMPDIR=${temporaryFolder}`))
    .map((pid) => listOf(pid, 'cmdline').join(' '));
}

function listOf(pid: string, file: string): string[] {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8').split('\0');
  } catch {
    return []; // the process has exited or belongs to another user
  }
}
