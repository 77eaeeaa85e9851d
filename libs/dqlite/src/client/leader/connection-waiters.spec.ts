/** A client with more callers than connections, on a real node. */
import { expect, it, vi } from 'vitest';
import { dialTcp } from '../../transport/dial.js';
import type { Dial } from '../../values.js';
import { Deadline } from '../deadline.js';
import { STEADY, startCluster, type TestCluster } from '../node.fixture.js';

it('runs statements on a returned connection while a new one is being opened, and uses that one later', async () => {
  await using cluster = await startCluster(1, STEADY);
  let dials = 0;
  let handshake = Promise.resolve();
  let finishHandshake = () => {};
  const dial: Dial = async (address, signal) => {
    dials += 1;
    await handshake;
    return dialTcp(address, signal);
  };
  const client = cluster.client({ dial, attemptTimeoutMs: 600_000, silenceMs: 600_000 });
  await client.query('SELECT 1');
  handshake = new Promise((resolve) => (finishHandshake = resolve));

  for (let round = 0; round < 5; round += 1) {
    const results = await Promise.all([1, 2].map((n) => client.query('SELECT ?', [n])));
    expect(results.map(({ rows }) => rows)).toEqual([[[1]], [[2]]]);
  }
  finishHandshake();

  const leases = await Promise.all([client.acquire(), client.acquire()]);
  for (const lease of leases) await lease.release();
  expect(client.stats.idleConnections).toBe(2);
  expect(dials).toBe(2);
});

it('starts no search and creates no error under steady load, although no caller waits for a round trip', async () => {
  await using cluster = await startCluster(1, STEADY);
  // Every round of a search asks for the servers.
  const servers = vi.fn<typeof cluster.servers>(cluster.servers);
  const client = cluster.client({ servers, silenceMs: 600_000 });
  let lease = await client.acquire();
  /** Each caller arrives just before the previous one returns its connection. */
  const load = async () => {
    for (let caller = 0; caller < 50; caller += 1) {
      [lease] = await Promise.all([client.acquire(), lease.release()]);
      await lease.query('SELECT 1');
    }
  };
  await load();
  servers.mockClear();
  using errors = vi.spyOn(Deadline.prototype, 'error');

  await load();

  await lease.release();
  expect([servers.mock.calls.length, errors.mock.calls.length]).toEqual([0, 0]);
  expect(client.stats.idleConnections).toBe(2);
});

/** A client with one connection, and a hung dial whose caller has got that connection. */
async function clientWithHungDial(cluster: TestCluster, signal?: AbortSignal) {
  const dial = vi.fn<Dial>(dialTcp);
  const client = cluster.client({ dial, attemptTimeoutMs: 600_000, silenceMs: 600_000 });
  const first = await client.acquire();
  let finishDial = () => {};
  const hung = new Promise<void>((resolve) => (finishDial = resolve));
  dial.mockImplementationOnce((...args) => hung.then(() => dialTcp(...args)));
  await Promise.all([client.query('SELECT 1', [], { signal }), first.release()]);
  return { client, dialSignal: dial.mock.lastCall?.[1], finishDial };
}

it("keeps a caller's own deadline and signal while it waits for an earlier caller's connection", async () => {
  await using cluster = await startCluster(1, STEADY);
  const earlier = new AbortController();
  const { client, finishDial } = await clientWithHungDial(cluster, earlier.signal);
  const lease = await client.acquire();

  const hurried = client.query('SELECT 1', [], { deadlineMs: 20 });
  await expect(hurried).rejects.toMatchObject({ code: 'NO_LEADER' });
  const own = new AbortController();
  const aborted = client.query('SELECT 1', [], { signal: own.signal });
  own.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'ABORTED' });
  const patient = client.query('SELECT 1');
  earlier.abort();
  finishDial();

  expect((await patient).rows).toEqual([[1]]);
  await lease.release();
});

it('stops opening a connection that no caller waits for when the client closes', async () => {
  await using cluster = await startCluster(1, STEADY);
  const { client, dialSignal } = await clientWithHungDial(cluster);
  expect(dialSignal?.aborted).toBe(false);

  await client.close();

  expect(dialSignal?.aborted).toBe(true);
});
