/** Tells the operator which of the application's hooks a command is waiting for. */
import { setTimeout as sleep } from 'node:timers/promises';
import { RUNNING_HOOKS_PATH, runningHooksSchema } from '@microcluster/nest/internal/protocol';
import { anySignal } from '@microcluster/nest/timers';
import { request } from './connection.js';
import type { Progress } from './progress.js';
import type { Settings } from './settings.js';

const POLL_MS = 1_000;

/**
 * Runs `work`, and prints one line on standard error for each hook that runs during two consecutive polls. A line
 * outlasts the spinner, so it also explains a timeout, and appears in the log of a script.
 */
export async function withHookProgress<T>(
  settings: Settings,
  progress: Progress,
  work: () => Promise<T>,
): Promise<T> {
  const over = new AbortController();
  const signal = anySignal(settings.signal, over.signal);
  // It ends with the signal, or on a daemon that lacks the route or rejects the token.
  const printing = printSlowHooks({ ...settings, signal }, progress).catch(() => undefined);
  try {
    return await work();
  } finally {
    over.abort();
    await printing;
  }
}

/** One line for each hook that a member is running. */
export async function runningHookLines(settings: Settings): Promise<string[]> {
  return runningHooksSchema
    .parse(await request({ ...settings, verbose: false }, 'GET', RUNNING_HOOKS_PATH))
    .map(({ member, hook }) => `Waiting for the ${hook} hook on ${member}\n`);
}

async function printSlowHooks(settings: Settings, progress: Progress): Promise<void> {
  const { terminal, signal } = settings;
  const printed = new Set<string>();
  for (let previous: readonly string[] = []; ;) {
    await sleep(POLL_MS, undefined, { signal });
    const lines = await runningHookLines(settings);
    for (const line of lines) {
      if (!previous.includes(line) || printed.has(line)) continue;
      printed.add(line);
      await progress.hiddenDuring(async () => terminal.err(line));
    }
    previous = lines;
  }
}
