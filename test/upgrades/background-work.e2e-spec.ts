/**
 * An application that uses its database in Nest lifecycle hooks and timers, from its first start through an upgrade.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { testProgram } from '../support/programs.js';
import { online, restartAs } from './releases.js';

const TIMEOUT_MS = 120_000;
const sales = z.array(z.object({ seller: z.string(), amount: z.number(), count: z.number() }));

let cluster: DaemonCluster;
let first: Daemon;
let second: Daemon;

beforeAll(async () => {
  cluster = await DaemonCluster.prepare(2, {
    program: testProgram('test/upgrades/shop'),
    env: { RELEASE: '1' },
  });
  [first, second] = [cluster.member(1), cluster.member(2)];
});
afterAll(() => cluster.close());

/** The price of each seller's sales, and the number of opening sales. */
async function soldAt(member: Daemon): Promise<{ prices: string[]; openings: number }> {
  const response = await member.request('GET', '/1.0/sales');
  if (response.status !== 200) throw new Error(response.error);
  const rows = sales.parse(response.metadata);
  const opening = rows.find(({ seller }) => seller === 'opening');
  return {
    prices: rows.map(({ seller, amount }) => `${seller}: ${amount}`),
    openings: opening?.count ?? 0,
  };
}

async function logged(member: Daemon, text: string): Promise<void> {
  await eventually(`${member.name} to log "${text}"`, TIMEOUT_MS, async () => {
    const log = await member.log(1_000);
    if (!log.includes(text)) throw new Error(log);
  });
}

it('creates its initial data once for the whole cluster', async () => {
  const euros = { prices: ['opening: 5', 'release 1: 5'], openings: 1 };
  await Promise.all([first.start(), second.start()]);
  await first.bootstrap();
  expect((await soldAt(first)).openings).toBe(1);
  await cluster.join(second);
  await eventually('the timers to sell', TIMEOUT_MS, async () => {
    expect(await soldAt(second)).toEqual(euros);
  });
  await restartAs(first, { RELEASE: '1' });
  await online(first);
  expect(await soldAt(first)).toEqual(euros);
});

it('writes nothing to the old schema while it waits for the other members to upgrade', async () => {
  await restartAs(second, { RELEASE: '2' });
  await logged(second, 'Database is waiting for an upgrade');
  expect((await soldAt(first)).prices).toEqual(['opening: 5', 'release 1: 5']);

  await restartAs(first, { RELEASE: '2' });
  await Promise.all([first, second].map(online));

  await eventually('the timers to sell', TIMEOUT_MS, async () => {
    expect(await soldAt(second)).toEqual({
      prices: ['opening: 500', 'release 1: 500', 'release 2: 500'],
      openings: 1,
    });
  });
});
