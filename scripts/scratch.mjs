/**
 * A temporary folder for a script that starts daemons. The folder and the daemons are removed when the script exits.
 */
import { subscribe } from 'node:diagnostics_channel';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { groupIsAlive, signalGroup } from './demo/process-group.mjs';

/** The exit codes that a shell reports for SIGINT and SIGPIPE. */
const INTERRUPTED = 130;
const NO_READER = 141;
const EXIT_TIMEOUT_MS = 5000;
const POLL_MS = 10;

/**
 * Creates the folder. When the script exits, even because of a signal, an uncaught error or a closed pipe, its child
 * processes are killed and the folder is removed. The cleanup is synchronous, so the script cannot start new processes
 * during it, and a second Ctrl-C cannot interrupt it.
 *
 * @param {string} name the name of the script
 * @returns {{directory: string, keep: () => void}} `keep` cancels the cleanup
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

/** Tracks the running child processes, regardless of which module started them. */
function watchChildren() {
  const children = new Set();
  subscribe('child_process', ({ process: child }) => {
    children.add(child);
    child.once('exit', () => children.delete(child));
  });
  return children;
}

/** Kills each child and its process group, and waits until they have exited and can no longer write files. */
function killAll(children) {
  for (const child of children) {
    if (!signalGroup(child.pid, 'SIGKILL')) child.kill('SIGKILL');
  }
  const deadline = performance.now() + EXIT_TIMEOUT_MS;
  const neverWoken = new Int32Array(new SharedArrayBuffer(4));
  while (children.some(({ pid }) => groupIsAlive(pid)) && performance.now() < deadline) {
    Atomics.wait(neverWoken, 0, 0, POLL_MS);
  }
}
