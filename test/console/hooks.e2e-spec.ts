/** A removal whose `preRemove` hook takes long. */
import { freeAddress } from '@microcluster/dqlite/free-address';
import { expect } from 'vitest';
import { isMember, order, program, untilNoted } from '../hooks/hooked-member.js';
import { DaemonCluster } from '../support/cluster.js';
import { loginLink } from './support/cluster.js';
import { it, redeem, visit } from './support/harness.js';
import { expectUsable } from './support/pages.js';

it('names the running hook, and cancels the removal when the page closes', async ({ page }) => {
  await using cluster = await DaemonCluster.prepare(2, { program });
  const [c1, c2] = cluster.members;
  c1.nextEnvironment['TEST_CONSOLE'] = await freeAddress();
  await Promise.all([c1.start(), c2.start()]);
  await c1.bootstrap();
  await cluster.join(c2);
  order(c2, 'preRemove', 'wait');
  await redeem(page, await loginLink(c1));
  const overview = await page.context().newPage();
  await overview.goto(page.url());
  await visit(page, 'Members');
  const dialog = page.getByRole('dialog');

  await page.getByRole('button', { name: 'Remove c2' }).click();
  await dialog.getByLabel('Type c2 to confirm').fill('c2');
  await dialog.getByRole('button', { name: 'Remove member' }).click();

  await expect(dialog).toShow('c2 is running its preRemove hook');
  await expectUsable(page);
  await expect(overview.getByRole('list', { name: 'Members' })).toShow('preRemove hook');

  await page.goto('about:blank');

  await untilNoted(c2, 'preRemove aborted');
  expect(await isMember(c2)).toBe(true);
});
