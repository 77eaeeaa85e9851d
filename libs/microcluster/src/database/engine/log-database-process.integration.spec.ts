import { DqliteProcess } from '@microcluster/dqlite';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BOOTSTRAP_ID } from '../../../../dqlite/src/native/node-id.js';
import { freeAddress, temporaryDirectory } from '../../../../dqlite/src/native/node.fixture.js';
import { eventLogger } from '../../logging/event-logger.js';
import { logDatabaseProcess } from './log-database-process.js';

async function start() {
  const directory = temporaryDirectory();
  const host = new DqliteProcess();
  onTestFinished(async () => {
    await host.stop();
    directory.remove();
  });
  const warnings: unknown[] = [];
  logDatabaseProcess(host, eventLogger({ warn: (event) => warnings.push(event) }));
  const address = await freeAddress();
  await host.start({
    id: BOOTSTRAP_ID,
    address,
    directory: directory.path,
    transport: { kind: 'tcp' },
  });
  return { host, warnings };
}

describe('the log of the pinned engine', () => {
  it('has the backtrace of a crash', async () => {
    const { host, warnings } = await start();
    if (host.pid === undefined) throw new Error('no process');

    process.kill(host.pid, 'SIGSEGV');

    await expect.poll(() => warnings.length).toBeGreaterThan(0);
    expect(warnings).toMatchObject([
      {
        event: 'database-process-restarting',
        error: { message: 'The database process ended unexpectedly (signal SIGSEGV)' },
        backtrace: expect.arrayContaining([expect.stringMatching(/libdqlite.*\[0x[\da-f]+\]$/)]),
      },
    ]);
  });

  it('does not report a suspension as a crash', async () => {
    const { host, warnings } = await start();

    host.suspend();
    await expect.poll(() => host.status).toBe('restarting');
    host.resume();

    await expect.poll(() => host.status).toBe('running');
    expect(warnings).toEqual([]);
  });
});
