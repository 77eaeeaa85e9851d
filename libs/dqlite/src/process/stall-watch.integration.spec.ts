import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { findLibrary } from '../native/library.js';
import { BOOTSTRAP_ID } from '../native/node-id.js';
import { eventually, freeAddress, temporaryDirectory } from '../native/node.fixture.js';
import { leaderOf } from '../native/raw-client.fixture.js';
import { wrappedEngine } from '../native/wrapped-engine.fixture.js';
import { DqliteProcess } from './dqlite-process.js';

const host = new DqliteProcess({ stallTimeoutMs: 4_000 });
const directory = temporaryDirectory();

afterEach(async () => {
  await host.stop();
  directory.remove();
});

it('restarts a database process that is alive but does not respond', async () => {
  const address = await freeAddress();
  const transport = { kind: 'tcp' } as const;
  await host.start({ id: BOOTSTRAP_ID, address, directory: directory.path, transport });
  const reasons: (string | undefined)[] = [];
  host.onStatus((_, reason) => reasons.push(reason?.message));
  const { pid } = host;
  if (pid === undefined) throw new Error('no process');

  process.kill(pid, 'SIGSTOP');

  await eventually('the stall to be reported', () => host.stalls.unresponsiveMs > 0);
  await eventually('a new process', () => host.status === 'running' && host.pid !== pid);
  (await leaderOf([address])).close();
  expect(reasons[0]).toContain('it was killed because it had not responded for 4000 ms');
  expect(host.stalls).toMatchObject({ unresponsiveMs: 0, restarts: 1, lastCause: 'unresponsive' });
});

// No known statement stops the engine from applying, so these tests replace the function that reports it.
describe.runIf(findLibrary().profile.isPinned)('the waiting index', () => {
  /** Starts a node. `index` is a C expression, in which `call` counts the probes from 1. */
  async function start(index: string) {
    const scratch = temporaryDirectory();
    const watched = new DqliteProcess({ stallTimeoutMs: 2_000 });
    onTestFinished(async () => {
      vi.unstubAllEnvs();
      await watched.stop();
      scratch.remove();
    });
    const counter = join(scratch.path, 'probes');
    writeFileSync(counter, '');
    const source = `#include <stdint.h>
      #include <unistd.h>
      uint64_t microcluster_waiting_index(void *node) {
        static int call;
        return truncate("${counter}", ++call) == 0 ? (${index}) : 0;
      }`;
    vi.stubEnv('MICROCLUSTER_LIBDQLITE', wrappedEngine(scratch.path, source));
    const data = join(scratch.path, 'data');
    mkdirSync(data);
    const address = await freeAddress();
    await watched.start({ id: BOOTSTRAP_ID, address, directory: data, transport: { kind: 'tcp' } });
    return { watched, probes: () => statSync(counter).size };
  }

  it('restarts a leader that leaves the same entry unapplied', async () => {
    const { watched } = await start('7');
    const reasons: (string | undefined)[] = [];
    watched.onStatus((_, reason) => reasons.push(reason?.message));
    const { pid } = watched;

    await eventually('the stall to be reported', () => Boolean(watched.stalls.notApplyingMs));
    await eventually('a new process', () => watched.status === 'running' && watched.pid !== pid);

    expect(reasons[0]).toContain('because it had not applied a committed entry for 2000 ms');
    expect(watched.stalls).toMatchObject({ restarts: 1, lastCause: 'not-applying' });
  });

  it.each([
    ['is 0', '0'],
    ['advances slowly', '1 + call / 3'],
  ])('is not a stall if it %s', async (_, index) => {
    const { watched, probes } = await start(index);

    await eventually('two timeouts', () => probes() > 8 || watched.stalls.restarts > 0);

    expect(watched.stalls.restarts).toBe(0);
  });
});
