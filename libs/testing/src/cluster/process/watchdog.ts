/** Kills a member if its test process dies. A paused member could not detect that itself. */
import { spawn } from 'node:child_process';

/** Exits when it reads a line. If its input closes first, it kills the process group. */
const PROGRAM = 'read -r _ || kill -s KILL -- "-$0"';

/**
 * Starts a watchdog process that briefly outlives this process.
 *
 * @param group the ID of the process group that must not outlive this process
 * @returns a function that stops the watchdog. Call it after the group has exited.
 */
export function startWatchdog(group: number): () => void {
  const watchdog = spawn('/bin/sh', ['-c', PROGRAM, String(group)], {
    // Detach the watchdog, so that a signal to this process's group does not reach it.
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  watchdog.unref();
  watchdog.stdin.on('error', () => {
    // The watchdog has already exited.
  });
  return () => void watchdog.stdin.end('\n');
}
