/** Tests the supervised process over plain TCP: its lifecycle, its crashes, and crashes of its parent. */
import { fork, type ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { BOOTSTRAP_ID } from '../native/node-id.js';
import { eventually, freeAddress, temporaryDirectory } from '../native/node.fixture.js';
import { leaderOf, RawClient } from '../native/raw-client.fixture.js';
import type { NodeStartOptions, NodeStatus } from '../node-host.js';
import { timeLimit } from '../time-limit.js';
import { Backoff } from './backoff.js';
import { DqliteProcess } from './dqlite-process.js';

function isAlive(pid: number): boolean {
  try {
    // A zombie still accepts signals, so check its state instead.
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}

describe('DqliteProcess', () => {
  let directory: ReturnType<typeof temporaryDirectory>;
  let options: NodeStartOptions;
  let host: DqliteProcess;
  const others: ChildProcess[] = [];

  beforeEach(async () => {
    directory = temporaryDirectory();
    options = {
      id: BOOTSTRAP_ID,
      address: await freeAddress(),
      directory: directory.path,
      transport: { kind: 'tcp' },
      networkLatencyMs: 30,
    };
    host = new DqliteProcess();
  });

  afterEach(async () => {
    await host.stop();
    for (const other of others.splice(0)) other.kill('SIGKILL');
    directory.remove();
  });

  const pidOf = (): number => {
    const { pid } = host;
    if (pid === undefined) throw new Error('no child');
    return pid;
  };

  async function writeOne(): Promise<void> {
    const client = await leaderOf([options.address]);
    await client.openWarm('test');
    await client.exec('CREATE TABLE IF NOT EXISTS t (a)');
    await client.exec('INSERT INTO t VALUES (1)');
    client.close();
  }

  async function countRows(): Promise<bigint> {
    const client = await leaderOf([options.address]);
    await client.openWarm('test');
    const count = await client.integer('SELECT count(*) FROM t');
    client.close();
    return count;
  }

  it('serves from a child process, which exits on stop', async () => {
    await host.start(options);
    const pid = pidOf();
    await writeOne();

    expect(host.status).toBe('running');
    expect(pid).not.toBe(process.pid);
    expect(await countRows()).toBe(1n);

    await host.stop();
    expect(host.status).toBe('stopped');
    expect(isAlive(pid)).toBe(false);
  });

  it('starts again after a stop, with its data', async () => {
    await host.start(options);
    await writeOne();
    await host.stop();
    await host.start(options);

    expect(await countRows()).toBe(1n);
  });

  it('rejects a second start and a recovery while it runs', async () => {
    await host.start(options);

    await expect(host.start(options)).rejects.toMatchObject({ code: 'NODE_STATE' });
    await expect(host.recover(directory.path, [])).rejects.toMatchObject({ code: 'NODE_STATE' });
    expect(host.status).toBe('running');
  });

  it('reports why the node cannot start, and allows a retry', async () => {
    await expect(host.start({ ...options, networkLatencyMs: -1 })).rejects.toMatchObject({
      code: 'NODE_START_FAILED',
    });
    expect(host.status).toBe('failed');

    await host.start(options);
    expect(host.status).toBe('running');
  });

  it('reports a missing library', async () => {
    process.env['MICROCLUSTER_LIBDQLITE'] = '/nonexistent/libdqlite.so';
    try {
      await expect(host.start(options)).rejects.toMatchObject({ code: 'LIBRARY_MISSING' });
    } finally {
      delete process.env['MICROCLUSTER_LIBDQLITE'];
    }
  });

  it('rejects a dial before it has started', async () => {
    await expect(host.dialLocal(timeLimit(1_000))).rejects.toMatchObject({
      code: 'NOT_OPEN',
    });
  });

  it('aborts a start, and leaves no process behind', async () => {
    const cancel = new AbortController();
    const starting = host.start(options, cancel.signal);
    const pid = pidOf();
    cancel.abort();

    await expect(starting).rejects.toThrow(/aborted|cancelled|ended/);
    expect(isAlive(pid)).toBe(false);
  });

  it('stops while it is starting', async () => {
    const starting = host.start(options);
    const pid = pidOf();
    await Promise.all([expect(starting).rejects.toThrow(/aborted|cancelled|ended/), host.stop()]);

    expect(host.status).toBe('stopped');
    expect(isAlive(pid)).toBe(false);
  });

  it('restarts with its data each time it is killed', async () => {
    const history: NodeStatus[] = [];
    host.onStatus((status) => history.push(status));
    await host.start(options);
    await writeOne();
    for (let round = 0; round < 3; round += 1) {
      const pid = pidOf();
      process.kill(pid, 'SIGKILL');
      await eventually('the restart', () => host.status === 'running' && host.pid !== pid);
    }

    expect(await countRows()).toBe(1n);
    expect(history.join(' ')).toBe(`starting running${' restarting running'.repeat(3)}`);
  });

  it('stays down while it is suspended, and resumes with its data', async () => {
    await host.start(options);
    await writeOne();
    const pid = pidOf();
    host.suspend();
    await eventually('the process to exit', () => host.status === 'restarting');
    expect(isAlive(pid)).toBe(false);
    await expect(host.dialLocal(timeLimit(1_000))).rejects.toMatchObject({
      code: 'CONNECTION_LOST',
    });
    // This takes longer than the restart delay, and shows that the directory stays unlocked.
    const other = new DqliteProcess();
    await other.start(options);
    await other.stop();
    expect(host.status).toBe('restarting');
    expect(host.pid).toBeUndefined();

    host.resume();
    await eventually('the restart', () => host.status === 'running');
    expect(await countRows()).toBe(1n);
  });

  it('resumes from each suspension without back-off', async () => {
    await host.start(options);
    using backoff = vi.spyOn(Backoff.prototype, 'next');
    for (let round = 0; round < 8; round += 1) {
      host.suspend();
      await eventually('the process to exit', () => host.status === 'restarting');
      host.resume();
      await eventually('the restart', () => host.status === 'running');
    }
    expect(backoff).not.toHaveBeenCalled();
  });

  it('restarts with new options without reporting a crash, and keeps its data', async () => {
    const history: NodeStatus[] = [];
    await host.start(options);
    await writeOne();
    const pid = pidOf();
    host.onStatus((status) => history.push(status));
    await host.restart({ failureDomain: 7n }, timeLimit(60_000));

    expect(history).toEqual(['restarting', 'running']);
    expect(host.pid).not.toBe(pid);
    expect(isAlive(pid)).toBe(false);
    expect(await countRows()).toBe(1n);
  });

  it('falls back to the previous options if a restart with new ones fails', async () => {
    await host.start(options);
    await writeOne();
    const impossible = host.restart({ networkLatencyMs: -1 }, timeLimit(60_000));

    await expect(impossible).rejects.toMatchObject({ code: 'NODE_START_FAILED' });
    expect(host.status).toBe('running');
    expect(await countRows()).toBe(1n);
  });

  it('stops while it is being restarted', async () => {
    await host.start(options);
    const restarting = host.restart({ failureDomain: 7n }, timeLimit(60_000));
    await Promise.all([expect(restarting).rejects.toThrow(/abort/i), host.stop()]);

    expect(host.status).toBe('stopped');
    expect(host.pid).toBeUndefined();
  });

  it('stops while it is suspended', async () => {
    await host.start(options);
    host.suspend();
    await eventually('the process to exit', () => host.status === 'restarting');
    await host.stop();
    expect(host.status).toBe('stopped');
  });

  it('stops while it waits to restart', async () => {
    await host.start(options);
    const crashed = new Promise<Error | undefined>((resolve) => {
      host.onStatus((status, reason) => status === 'restarting' && resolve(reason));
    });
    process.kill(pidOf(), 'SIGKILL');

    await expect(crashed).resolves.toMatchObject({ code: 'NODE_CRASHED' });
    await host.stop();
    expect(host.status).toBe('stopped');
  });

  it('waits for a locked directory to be released, and fails on timeout', async () => {
    await host.start(options);
    const second = new DqliteProcess({ lockWaitMs: 100 });
    const elsewhere = { ...options, address: await freeAddress() };
    await expect(second.start(elsewhere)).rejects.toMatchObject({ code: 'DIRECTORY_LOCKED' });

    const waiting = new DqliteProcess();
    const starting = waiting.start(options);
    await host.stop();
    await starting;

    expect(waiting.status).toBe('running');
    await waiting.stop();
  });

  it('keeps waiting for the lock if the system clock jumps a day ahead', async () => {
    await host.start(options);
    const waiting = new DqliteProcess();
    const starting = waiting.start(options);
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 24 * 3_600_000 });
    try {
      // Once a second process has failed to get the lock, the first has tried at least once too.
      const other = new DqliteProcess({ lockWaitMs: 100 });
      const elsewhere = { ...options, address: await freeAddress() };
      await expect(other.start(elsewhere)).rejects.toMatchObject({ code: 'DIRECTORY_LOCKED' });
    } finally {
      vi.useRealTimers();
    }
    await host.stop();
    await starting;
    await waiting.stop();
  });

  it('rewrites the Raft configuration in a separate process', async () => {
    await host.start(options);
    await writeOne();
    const client = await leaderOf([options.address]);
    await client.add(5n, '127.0.0.1:1');
    client.close();
    await host.stop();

    await host.recover(directory.path, [
      { id: options.id, address: options.address, role: 'voter' },
    ]);
    await host.start(options);

    expect(await countRows()).toBe(1n);
    const survivor = await leaderOf([options.address]);
    const { body } = await survivor.request(16, Buffer.alloc(8));
    survivor.close();
    expect(body.readBigUInt64LE(0)).toBe(1n);
  });

  it('ignores the signals that a terminal sends to the process group', async () => {
    await host.start(options);
    const pid = pidOf();
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.kill(pid, signal);
    await writeOne();

    expect(host.pid).toBe(pid);
  });

  it('drains before it stops, so that large results in flight cause no abort', async () => {
    const history: (Error | undefined)[] = [];
    await host.start(options);
    const client = await leaderOf([options.address]);
    await client.openWarm('test');
    await client.exec('CREATE TABLE big (a, b)');
    await client.exec(
      'WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM r WHERE i<20000) INSERT INTO big SELECT i, hex(randomblob(40)) FROM r',
    );
    client.close();
    for (let round = 0; round < 4; round += 1) {
      const readers = await Promise.all(
        [1, 2, 3].map(async () => {
          const reader = await leaderOf([options.address]);
          await reader.openWarm('test');
          const response = reader.query('SELECT * FROM big').catch(() => undefined);
          return { reader, response };
        }),
      );
      host.onStatus((_, reason) => history.push(reason));
      await host.stop();
      await Promise.all(readers.map(({ reader }) => reader.ended));
      await Promise.all(readers.map(({ response }) => response));
      await host.start(options);
    }

    expect(history.filter((reason) => reason !== undefined)).toEqual([]);
    expect((await leaderOf([options.address])).close()).toBeUndefined();
  });

  describe('in an application that dies or hangs', () => {
    async function application(
      more: object = {},
    ): Promise<{ app: ChildProcess; childPid: number }> {
      const app = fork(new URL('./application.fixture.mjs', import.meta.url), {
        serialization: 'advanced',
        execArgv: [],
      });
      others.push(app);
      const started = new Promise<number>((resolve, reject) => {
        app.on('message', (pid) => (typeof pid === 'number' ? resolve(pid) : reject(pid)));
      });
      app.send({ options, process: more });
      return { app, childPid: await started };
    }

    it('leaves no orphan when the application is killed, and its successor finds the data', async () => {
      const { app, childPid } = await application();
      await writeOne();
      app.kill('SIGKILL');
      await host.start(options);

      expect(isAlive(childPid)).toBe(false);
      expect(await countRows()).toBe(1n);
    });

    it('transfers leadership when the application hangs, and continues as a follower', async () => {
      const peerDirectory = temporaryDirectory();
      const peer = new DqliteProcess();
      const peerOptions = {
        ...options,
        id: 77n,
        address: await freeAddress(),
        directory: peerDirectory.path,
      };
      try {
        const { app, childPid } = await application({
          watch: { intervalMs: 50, silenceMs: 2_000 },
        });
        await peer.start(peerOptions);
        const leader = await leaderOf([options.address]);
        await leader.add(77n, peerOptions.address);
        await leader.assign(77n, 0);
        app.kill('SIGSTOP');
        const next = await leaderOf([peerOptions.address]);

        await expect(next.leader()).resolves.toMatchObject({ address: peerOptions.address });
        expect(isAlive(childPid)).toBe(true);
        const follower = await RawClient.dial(options.address);
        await eventually(
          'the hung member following',
          async () => (await follower.leader()).address === peerOptions.address,
        );
        for (const client of [leader, next, follower]) client.close();
        app.kill('SIGCONT');
      } finally {
        await peer.stop();
        peerDirectory.remove();
      }
    });
  });
});
