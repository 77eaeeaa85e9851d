/**
 * Stalls the database during a bootstrap, and checks the daemon's and the client's timeouts with short and long
 * settings.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { isUninitialized } from '../membership/records.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { startingDatabaseProcess } from './processes.js';

const TIMEOUT_MS = 60_000;
const SHORT = '1s';
/** A client timeout that expires during the stall, but after the database process has started. */
const CLIENT_TIMEOUT = '5s';
const LONG = '100s';
/** Longer than the short timeout, and much shorter than the long one. */
const STALL_MS = 2_000;

it('a bootstrap survives a stall within both timeouts, and is rolled back when either expires', async () => {
  await using cluster = await DaemonCluster.prepare(1);
  const daemon = cluster.member(1);
  const bootstrap = (...limit: string[]) =>
    daemon.tryControl('init', daemon.name, daemon.address, '--bootstrap', ...limit);

  daemon.nextEnvironment['MICROCLUSTER_READY_TIMEOUT'] = SHORT;
  await daemon.start();
  const [slow] = await Promise.all([bootstrap('--timeout', LONG), stall(daemon)]);
  expect(slow.err).toContain(
    'The database was not ready within 1000 ms. Check for a slow disk or offline members, or raise',
  );
  await isUninitialized(daemon);
  await daemon.stop();

  daemon.nextEnvironment['MICROCLUSTER_READY_TIMEOUT'] = LONG;
  await daemon.start();
  const pending = bootstrap('--timeout', CLIENT_TIMEOUT);
  const [timedOut] = await Promise.all([pending, stall(daemon, pending)]);
  expect(timedOut.err).toContain('raise --timeout');
  await isUninitialized(daemon);

  const [completed] = await Promise.all([bootstrap('--timeout', LONG), stall(daemon)]);
  expect(completed).toMatchObject({ code: 0, err: '' });
  await cluster.settled();
});

/**
 * Stops the database process as soon as it exists, like an unresponsive disk. Resumes it when `end` settles, or after
 * `STALL_MS`.
 */
async function stall({ pid }: Daemon, end?: Promise<unknown>): Promise<void> {
  const child = await eventually('a database process', TIMEOUT_MS, () =>
    startingDatabaseProcess(pid),
  );
  process.kill(child, 'SIGSTOP');
  await (end ?? pause(STALL_MS));
  process.kill(child, 'SIGCONT');
}
