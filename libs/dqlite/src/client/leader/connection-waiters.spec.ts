/** A client whose new connections are slow, on a real node. */
import { expect, it } from 'vitest';
import { dialTcp } from '../../transport/index.js';
import type { Dial } from '../../values.js';
import { STEADY, startCluster } from '../node.fixture.js';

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
