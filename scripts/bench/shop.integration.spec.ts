import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../libs/engine/support/folder.fixture.js';
import { underRequests } from './http-load.mjs';
import { LOOPBACK } from './networks.mjs';
import { violationsOf } from './shop-invariant.mjs';
import { ROWS, routesOf } from './shop-rows.mjs';
import { startClusterShop } from './shop-subjects.mjs';

it('serves every route of the shop on one member, and stores each purchase', async () => {
  // The start waits for the member's role, which the first heartbeat records.
  const options = { heartbeatIntervalMs: 200 };
  const shop = await startClusterShop(
    await temporaryFolder(),
    LOOPBACK.machines.slice(0, 1),
    options,
  );
  onTestFinished(shop.close);
  await shop.call('fill');
  const before = await shop.call('totals');

  let acknowledged = 0;
  for (const row of ROWS) {
    await shop.setConsistency(row.consistency);
    for (const { path } of routesOf(row, shop.name)) {
      const body = row.isPost ? () => ({}) : undefined;
      const subject = { path, body, at: shop.listeners, pids: [] };
      const figures = await underRequests(subject, { workers: 4, durationMs: 0, atLeast: 8 });
      expect(figures.failed, path).toBe(0);
      if (row.isPurchase) acknowledged += figures.operations;
    }
  }

  expect((await shop.localReads()).answered).toBeGreaterThan(0);
  expect(acknowledged).toBeGreaterThan(0);
  expect(violationsOf(before, await shop.call('totals'), acknowledged)).toEqual([]);
});
