/** A temporary folder for a script that starts daemons, which goes with all of them when the script ends. */
import { subscribe } from 'node:diagnostics_channel';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { groupIsAlive, signalGroup } from './demo/process-group.mjs';

/** Exit codes, as a shell gives them for SIGINT and SIGPIPE. */
const INTERRUPTED = 130;
const NO_READER = 141;
const END_LIMIT_MS = 5000;
const POLL_MS = 10;

/**
 * Makes the folder. At the exit, also by a signal, an uncaught error or a closed pipe, the processes that were started
 * since then are killed, and it is removed. That is synchronous, so that the script starts nothing new meanwhile, and
 * a second Ctrl-C does not cut it short.
 *
 * @param {string} name of the script
 * @returns {{directory: string, keep: () => void}} `keep` lets folder and processes outlive the script
 */
export function openScratch(name) {
  exitWhenAbandoned();
  const children = watchChildren();
  const directory = mkdtempSync(join(tmpdir(), `microcluster-${name}-`));
  const cleanUp = () => {
    killAll([...children].filter(({ pid }) => pid !== undefined));
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  };
  process.once('exit', cleanUp);
  return { directory, keep: () => void process.off('exit', cleanUp) };
}

function exitWhenAbandoned() {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, () => {
      console.error(`\nStopped by ${signal}; cleaning up.`);
      process.exit(INTERRUPTED);
    });
  }
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error) => {
      if (error.code === 'EPIPE') process.exit(NO_READER);
      throw error;
    });
  }
}

/** The child processes that run, whichever module has started them. */
function watchChildren() {
  const children = new Set();
  subscribe('child_process', ({ process: child }) => {
    children.add(child);
    child.once('exit', () => children.delete(child));
  });
  return children;
}

/** Kills each with the group that it leads, if any, and waits until those write no more. */
function killAll(children) {
  for (const child of children) {
    if (!signalGroup(child.pid, 'SIGKILL')) child.kill('SIGKILL');
  }
  const deadline = performance.now() + END_LIMIT_MS;
  const neverWoken = new Int32Array(new SharedArrayBuffer(4));
  while (children.some(({ pid }) => groupIsAlive(pid)) && performance.now() < deadline) {
    Atomics.wait(neverWoken, 0, 0, POLL_MS);
  }
}
