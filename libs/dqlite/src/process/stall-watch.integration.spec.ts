import { once } from 'node:events';
import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { BOOTSTRAP_ID } from '../native/node-id.js';
import { shutdownAccepted } from '../native/node-sockets.js';
import { eventually, freeAddress, tcpNode, temporaryDirectory } from '../native/node.fixture.js';
import { leaderOf } from '../native/raw-client.fixture.js';
import { wrappedEngine } from '../native/wrapped-engine.fixture.js';
import { dialTcp } from '../transport/dial.js';
import { DqliteProcess } from './dqlite-process.js';
import { StallWatch, type StallCause, type StallWatchOptions } from './stall-watch.js';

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

describe('the connection of the probe', () => {
  /** Starts a healthy node. `disconnect` closes the node's end of `stream`, as the dead man's switch does. */
  async function startEngine() {
    const scratch = temporaryDirectory();
    const address = await freeAddress();
    const node = tcpNode(address, scratch.path);
    onTestFinished(async () => {
      await node.stop();
      scratch.remove();
    });
    await node.start();
    const disconnect = (stream: Duplex) =>
      eventually('the disconnect', () => {
        shutdownAccepted(address, 'all');
        return !stream.resume().readable;
      });
    return { dial: (signal: AbortSignal) => dialTcp(address, signal), disconnect };
  }

  function startWatch(options: Pick<StallWatchOptions, 'dial'> & Partial<StallWatchOptions>) {
    const stalls: StallCause[] = [];
    const watch = new StallWatch({
      waitingIndex: async () => 0n,
      timeoutMs: 2_000,
      onStalled: (cause) => stalls.push(cause),
      ...options,
    });
    onTestFinished(() => watch.close());
    return { watch, stalls };
  }

  it.each([
    ['closed', false],
    ['half-closed', true],
  ])('is replaced if it is %s between two probes', async (_, allowHalfOpen) => {
    const { dial, disconnect } = await startEngine();
    let stream: Duplex;
    let responses = 0;

    const { stalls } = startWatch({
      dial: async (signal) => (stream = Object.assign(await dial(signal), { allowHalfOpen })),
      async waitingIndex() {
        if (++responses === 1) await disconnect(stream);
        return 0n;
      },
    });

    await eventually('a second response', () => responses > 1 || stalls.length > 0);
    expect(stalls).toEqual([]);
  });

  it('is not a stall if it is closed each time before a slow application uses it', async () => {
    const { dial, disconnect } = await startEngine();
    let dials = 0;

    const { watch, stalls } = startWatch({
      async dial(signal) {
        const before = watch.unresponsiveMs;
        const stream = await dial(signal);
        await disconnect(stream);
        await eventually('the next interval', () => watch.unresponsiveMs > before);
        dials += 1;
        return stream;
      },
    });

    await eventually('a timeout of slow probes', () => dials > 4 || stalls.length > 0);
    expect(stalls).toEqual([]);
  });

  it('is dialed again if the response to a dial is lost', async () => {
    const { dial } = await startEngine();
    let dials = 0;
    let responses = 0;

    const { stalls } = startWatch({
      async dial(signal) {
        if (++dials === 1) await once(signal, 'abort');
        return dial(signal);
      },
      async waitingIndex() {
        responses += 1;
        return 0n;
      },
    });

    await eventually('a response', () => responses > 0 || stalls.length > 0);
    expect(stalls).toEqual([]);
  });

  it('is a stall if the node refuses it for the whole timeout', async () => {
    const address = await freeAddress();
    let dials = 0;

    const { stalls } = startWatch({
      dial(signal) {
        dials += 1;
        return dialTcp(address, signal);
      },
    });

    await eventually('two timeouts', () => dials > 8 || stalls.length > 0);
    expect(stalls).toEqual(['unresponsive']);
  });
});

// No known statement stops the node from applying, so these tests replace the function that reports it.
describe('the waiting index', () => {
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
