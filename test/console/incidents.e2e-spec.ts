/** The cases that need a cluster of their own: another release, or formation. */
import { randomBytes } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { expect } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import { testProgram } from '../support/programs.js';
import { failed, form, online, prepare, restartAs, waiting } from '../upgrades/releases.js';
import { loginLink } from './support/cluster.js';
import { it, redeem, visit } from './support/harness.js';
import { databaseBanner, expectUsable, headline, startReplacement } from './support/pages.js';

it('counts only the members that serve during an upgrade, and reports a failed one', async ({
  page,
}) => {
  await using cluster = await prepare(3, '1');
  const [c1, c2] = [cluster.member(1), cluster.member(2)];
  await form(cluster.members);
  await restartAs(c1, { RELEASE: '2', CONSOLE_ADDRESS: await freeAddress() });
  await waiting(c1, 2);
  await restartAs(c2, { RELEASE: '2' });
  await waiting(c2, 1);

  await redeem(page, await loginLink(c1));
  await expect(headline(page)).toShow(
    '1 of 3 members serving. If c3 stops, the application is down.',
  );
  await expect(databaseBanner(page)).toShow('It waits until all members have the new release');
  await expectUsable(page);

  await restartAs(c2, { RELEASE: '2', BREAK_UPDATE: '2' });
  await failed(c2);
  c2.spawn();
  await expect(headline(page)).toShow('1 of 3 members serving. The upgrade failed on c2.');
  await visit(page, 'Members');
  await expect(page.getByRole('region', { name: 'Upgrade failed' })).toShow('c2: migration failed');
  await expectUsable(page);
});

it('shows who holds the virtual address', async ({ page }) => {
  // A daemon holds an address that its machine has, and these daemons share one machine.
  const own = Object.values(networkInterfaces())
    .flat()
    .find((it) => !it.internal && it.family === 'IPv4');
  const [address, holders] = own ? [own.address, 'c1 and c2'] : ['192.0.2.100', 'no member'];
  const program = testProgram('test/status/marked-application');
  await using cluster = await DaemonCluster.prepare(2, {
    program,
    env: { MICROCLUSTER_VIRTUAL_ADDRESS: address },
  });
  cluster.member(1).nextEnvironment['CONSOLE_ADDRESS'] = await freeAddress();
  await Promise.all(cluster.members.map((member) => member.start()));
  await cluster.member(1).bootstrap();
  await cluster.join(cluster.member(2));

  await redeem(page, await loginLink(cluster.member(1)));
  await expect(page.getByRole('main')).toShow(`Virtual address ${address} on ${holders}`);
  await expect(page.getByRole('main')).toShow(`holds the virtual address ${address}`);
  await expectUsable(page);
});

it('shows an online upgrade, and when a rollback is no longer possible', async ({ page }) => {
  const program = testProgram('test/status/marked-application');
  await using cluster = await DaemonCluster.prepare(3, { program });
  const upgrade = async (number: number, environment = {}): Promise<void> => {
    await restartAs(cluster.member(number), { RELEASE: '3', ...environment });
    await online(cluster.member(number));
  };
  await form(cluster.members);
  await upgrade(1, { CONSOLE_ADDRESS: await freeAddress() });

  await redeem(page, await loginLink(cluster.member(1)));
  await expect(headline(page)).toShow('3 of 3 members online. One more can fail.');
  for (const title of ['Overview', 'Members']) {
    await visit(page, title);
    const panel = page.getByRole('region', { name: 'Upgrade in progress' });
    await expect(panel).toShow('c2: previous release');
    await expect(panel).toShow('dropFlag (contract)');
    await expect(panel).toShow('Possible to 1.1.0');
    await expectUsable(page);
  }

  await upgrade(2);
  await upgrade(3);
  await expect(page.getByRole('region', { name: 'Releases' })).toShow('Not possible');
});

it('replaces a dead founder without a command', async ({ page }) => {
  await using cluster = await DaemonCluster.prepare(3);
  const secret = join(cluster.directory, 'secret');
  await writeFile(secret, randomBytes(32).toString('hex'), { mode: 0o600 });
  for (const member of cluster.members) {
    Object.assign(member.nextEnvironment, {
      MICROCLUSTER_NAME: member.name,
      MICROCLUSTER_FOUNDERS: cluster.members
        .map(({ name, address }) => `${name}=${address}`)
        .join(),
      MICROCLUSTER_SECRET_FILE: secret,
    });
    member.nextArguments.push('--console-address', await freeAddress());
  }
  await Promise.all(cluster.members.map((member) => member.start()));
  await redeem(page, await loginLink(cluster.member(1)));
  const dead = cluster.member(3);
  await dead.kill();
  await rm(dead.stateDir, { recursive: true });
  dead.spawn();
  await expect
    .poll(() => dead.log(), { timeout: 60_000 })
    .toContain('already has a member named c3');

  const dialog = await startReplacement(page, 'c3');
  await expect(dialog).toShow('microctl formation admit c3');
  // The replacement may arrive days later.
  await page.reload();
  await page.getByRole('button', { name: 'Admit c3' }).click();
  await expectUsable(page);
  await dialog.getByRole('button', { name: 'Admit', exact: true }).click();

  await expect(page.getByRole('region', { name: 'Removed members' })).not.toBeVisible();
  await visit(page, 'Overview');
  await expect(headline(page)).toShow('3 of 3 members online. One more can fail.');
});
