/**
 * A customer updates the DNS example from signed files, on three machines with systemd. The tests share one cluster,
 * and their versions ascend. Each also passes on a new cluster, which it gets when it runs alone or after a failure.
 */
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import '../console/support/matchers.js';
import { Sandbox } from '../docs/sandbox.js';
import { eventually } from '../support/eventually.js';
import { click, logIn, openPage, startJoin } from './dns-browser.js';
import { browser, canRun, installForSetup, runIn, section, upgrade } from './dns-machines.js';
import {
  FACTORY_VERSION,
  STABLE_SECONDS,
  UpdateCluster,
  WAIT_MS,
  type Machine,
} from './update-cluster.js';
import { buildTemplate, writeRelease, type Release } from './update-releases.js';

const TIMEOUT_MS = 3 * WAIT_MS;
const POLL = { timeout: WAIT_MS, interval: 250 };
const OF_1_0 = ['createLegacy'];
const OF_1_1 = [...OF_1_0, 'createTags', 'createViews', 'dropLegacy'];
const OF_2_0 = [...OF_1_1, 'unmarked'];

const [updateCommand] = await section('## Update');

describe.runIf(canRun && browser)('an update of the DNS example', { timeout: TIMEOUT_MS }, () => {
  let project: Sandbox;
  let cluster: UpdateCluster | undefined;
  let members: Machine[];
  /** The leader's turn is last, so its page shows the turns of the others. */
  let leader: Machine;
  let page: Page;

  beforeAll(async () => {
    project = await Sandbox.empty();
    await buildTemplate(project);
    await writeRelease(project, { version: FACTORY_VERSION, migrations: OF_1_0 });
  }, TIMEOUT_MS);

  beforeEach(async () => {
    if (cluster === undefined) {
      cluster = await UpdateCluster.create(project);
      await cluster.form();
    }
    ({ members } = cluster);
    leader = await cluster.leader();
    page = await cluster.openUpdates(leader);
  }, TIMEOUT_MS);

  afterEach(async ({ task }) => {
    await runIn(
      project,
      `find . -maxdepth 1 -name 'dns_*' ! -name 'dns_${FACTORY_VERSION}_*' -delete`,
    );
    if (task.result?.state !== 'fail') {
      for (const context of cluster.browser.contexts()) await context.close();
      return;
    }
    await cluster?.printState();
    await cluster?.[Symbol.asyncDispose]();
    cluster = undefined;
  });

  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
    await project[Symbol.asyncDispose]();
  });

  const panel = (name: string) => page.getByRole('region', { name, exact: true });
  const installButton = () => page.getByRole('button', { name: 'Install update' });
  const rowOf = ({ name }: Machine) =>
    page.getByRole('table', { name: 'Members' }).getByRole('row').filter({ hasText: name });
  const installations = () => Promise.all(members.map((member) => member.installations()));
  const othersThan = (...some: Machine[]) => members.filter((member) => !some.includes(member));

  async function timed<T>(what: string, work: () => Promise<T>): Promise<T> {
    const began = performance.now();
    const result = await work();
    console.log(`${what}: ${((performance.now() - began) / 1_000).toFixed(1)} s`);
    return result;
  }

  /** @returns the plan's panel */
  async function upload(release: Release) {
    await page.getByLabel('Update file').setInputFiles(await writeRelease(project, release));
    await click(page, 'Upload');
    const shown = panel(`Update to ${release.version}`);
    await timed('upload', () => shown.waitFor());
    return shown;
  }

  async function plan(release: Release) {
    const shown = await upload(release);
    await timed('plan', () => shown.getByRole('progressbar').waitFor({ state: 'detached' }));
    expect(await shown.innerText()).toContain('Install update');
    return shown;
  }

  async function confirm(button = 'Install update', answer = 'Install'): Promise<void> {
    await click(page, button);
    await page.getByRole('dialog').getByRole('button', { name: answer, exact: true }).click();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  }

  /** Starts the rollout, which waits at each member's turn. @returns the first member */
  async function startHeld(release: Release): Promise<Machine> {
    await plan(release);
    await cluster.holdAll();
    await confirm();
    return cluster.nextTurn();
  }

  /** Waits for the end of the rollout. @returns its panel */
  async function expectResult(version: string, title: string) {
    const ended = new RegExp(`updated to ${version}|to ${version} (was rolled back|has failed)`);
    const result = page.getByRole('region', { name: ended });
    await timed('rollout', () => result.waitFor());
    expect(await result.innerText()).toContain(title);
    return result;
  }

  async function expectUpdated(version: string) {
    const result = await expectResult(version, `The cluster was updated to ${version}`);
    await cluster.expectRelease(version);
    return result;
  }

  async function expectRolledBack(version: string) {
    const result = await expectResult(version, `The update to ${version} was rolled back`);
    await cluster.expectRelease(cluster.version);
    for (const member of members) await expect(rowOf(member)).toShow(cluster.version);
    return result;
  }

  /** Lets a member continue its turn, and waits until its new release has passed the probe. */
  async function resumeUntilReady(member: Machine): Promise<void> {
    await cluster.resume(member);
    await expect.poll(() => member.phase(), POLL).toBe('observing');
  }

  it('installs nothing if a migration fails in the dry run', async () => {
    const before = await installations();

    const shown = await upload({ version: '1.0.1', migrations: [...OF_1_0, 'fail'] });

    await expect(shown).toShow('no such table: missing');
    await expect(shown.getByRole('progressbar')).not.toBeVisible();
    await expect(installButton()).not.toBeVisible();
    await confirm('Discard', 'Discard');
    await expect(shown).not.toBeVisible();
    expect(await installations()).toEqual(before);
    await cluster.expectRelease(FACTORY_VERSION);
  });

  it('installs nothing while a member is offline, and becomes ready when it returns', async () => {
    const [offline] = othersThan(leader);
    const before = await installations();
    await offline.powerOff();

    const shown = await upload({ version: '1.0.2', migrations: OF_1_0 });

    await expect(shown).toShow(`${offline.name}: The member is offline`);
    await expect(shown.getByRole('progressbar')).not.toBeVisible();
    await expect(installButton()).not.toBeVisible();
    await offline.powerOn();
    await installButton().waitFor();
    await confirm('Discard', 'Discard');
    expect(await installations()).toEqual(before);
    await cluster.expectRelease(FACTORY_VERSION);
  });

  it.each<[string, Partial<Release>, string]>([
    ['exits at startup', { version: '1.0.3', fault: 'exit' }, 'The license file is missing'],
    [
      'fails a readiness check',
      { version: '1.0.4', fault: 'unready' },
      'The license server does not respond',
    ],
    [
      'has a migration that fails only on the real database',
      { version: '1.0.5', migrations: [...OF_1_0, 'failOnRealDatabase'] },
      'no such table: only_in_a_copy',
    ],
    [
      'crashes after it has become ready',
      { version: '1.0.6', fault: 'crash', crashAfterSeconds: STABLE_SECONDS / 3 },
      'The license has expired',
    ],
  ])('rolls back a release that %s', async (_, { version, ...changes }, cause) => {
    await plan({ version, migrations: OF_1_0, ...changes });

    await cluster.whileWriting(async () => {
      await confirm();
      const result = await expectRolledBack(version);
      expect(await result.getByRole('group', { name: 'Last log lines' }).innerText()).not.toBe('');
      expect(await result.innerText()).toContain(cause);
    });

    expect((await installations()).flat().filter((it) => it === version)).toHaveLength(1);
  });

  it('rolls all members back if only the last one fails, runs no contract, and has the record in the support archive', async () => {
    const version = '1.0.7';
    const migrations = [...OF_1_0, 'createTags', 'dropLegacy'];
    const first = await startHeld({
      version,
      migrations,
      fault: 'exit',
      faultMarker: '/run/faulty',
    });

    await cluster.whileWriting(async () => {
      await cluster.resume(first);
      await cluster.resume(await cluster.nextTurn());
      const last = await cluster.nextTurn();
      await last.run('touch /run/faulty');
      await cluster.resume(last);
      await expect(await expectRolledBack(version)).toShow(`${last.name}: `);
    });

    for (const history of await installations())
      expect(history.slice(-2)).toEqual([version, FACTORY_VERSION]);
    expect(await cluster.tables()).toMatch(/\blegacy\b.*\btags\b/s);

    const [download] = await Promise.all([
      page.waitForEvent('download'),
      click(page, 'Download support archive'),
    ]);
    await download.saveAs(join(project.directory, 'support.tar.gz'));
    const archive = await runIn(project, 'tar -xOf support.tar.gz');
    expect(archive).toContain(`"${version}"`);
    expect(archive).toContain('"rolled-back"');
  });

  it('pauses while another member is dead, can be canceled without it, and rolls it back when it returns', async () => {
    const version = '1.0.8';
    const dead = await startHeld({ version, migrations: OF_1_0 });
    await cluster.resume(dead);
    const second = await cluster.nextTurn();
    const [last] = othersThan(dead, second);
    const process = () => last.run('systemctl show --property InvocationID dns');
    const before = await process();
    await resumeUntilReady(second);

    await dead.powerOff();

    await expect(rowOf(second)).toShow('Updated');
    await expect(panel(`Updating to ${version}`)).toShow(`Paused. ${dead.name} does not respond`);
    await confirm('Cancel update', 'Roll back');
    await expect(await expectResult(version, 'was rolled back')).toShow('Canceled by');
    await second.expectRelease(FACTORY_VERSION);
    expect(await process()).toBe(before);
    await last.run('test ! -e /run/held');
    await cluster.resume(last);

    await dead.powerOn();
    await expectRolledBack(version);
  });

  it('converges on a member that has rolled back while it was partitioned, and does not retry', async () => {
    const version = '1.0.9';
    const alone = await startHeld({ version, migrations: OF_1_0 });
    const rules = ['input priority 0; iif', 'output priority 0; oif'].map(
      (hook, at) => `chain rules${at} { type filter hook ${hook} eth0 drop; };`,
    );
    await alone.host.run('nft', `table inet wall { ${rules.join(' ')} }`);

    await cluster.resume(...members);
    await expect.poll(() => alone.phase(), POLL).toBe('rolled-back');
    await alone.host.run('nft', 'delete table inet wall');

    await expect(await expectRolledBack(version)).toShow(`${alone.name}: `);
    await alone.run('systemctl restart dns dns-update.path');
    await expectRolledBack(version);
    expect((await installations()).flat().filter((it) => it === version)).toHaveLength(1);
  });

  it('goes online from 1.0 to 1.1, loses no write, and runs the contract at the end', async () => {
    const version = '1.1.0';
    const shown = await plan({ version, migrations: OF_1_1 });
    for (const text of [
      'What is <b>new</b> in 1.1.0',
      'The pending migrations can be applied',
      'The update is online',
      /This update deletes data.*legacy/,
      'can be rolled back until the last member has stayed up',
    ])
      await expect(shown).toShow(text);

    await cluster.whileWriting(async () => {
      await cluster.holdAll();
      await timed('whole rollout', async () => {
        await confirm();
        await cluster.resume(await cluster.nextTurn());
        await cluster.resume(await cluster.nextTurn());
        expect((await cluster.nextTurn()).name).toBe(leader.name);
        await Promise.all([
          resumeUntilReady(leader),
          page.getByText(`${leader.name} is restarting`).waitFor(),
        ]);
        expect(await cluster.tables()).toMatch(/\blegacy\b.*\bviews\b/s);
        await expectUpdated(version);
      });
      await expect.poll(() => cluster.tables(), POLL).not.toContain('legacy');
    });

    for (const member of members) await expect(rowOf(member)).toShow(version);
    const { backup } = (await leader.get('/update')).rollout;
    await expect(panel(`The cluster was updated to ${version}`)).toShow(backup);
    await leader.run(`dnsctl backups verify '${backup}'`);
    const audit = (await leader.run('dnsctl audit --limit 10000 --format csv')).split('\n');
    const steps = audit.filter((line) => line.includes(',update.')).slice(0, 7);
    expect(steps.toReversed()).toEqual(
      [
        'alice.*update.upload,1.1.0',
        'alice.*update.start,1.1.0',
        'update.backup,',
        ...Array(2).fill('update.install,n\\d'),
        `update.install,${leader.name}`,
        'update.finish,1.1.0',
      ].map((entry) => expect.stringMatching(`${entry}.*succeeded`)),
    );
    for (const member of members) expect(await member.run('systemctl --failed --quiet')).toBe('');
  });

  it('refuses other changes during a rollout, which continues after the leader has died and the browser has closed', async () => {
    const version = '1.2.0';
    await using spare = (await cluster.boot(4)).root;
    await installForSetup(spare, FACTORY_VERSION);
    const token = await leader.run(
      'dnsctl backup /tmp/before.mcb > /dev/null; dnsctl tokens add n4 2> /dev/null',
    );
    const first = await startHeld({ version, migrations: OF_1_1 });
    const [other] = othersThan(first, leader);

    for (const [machine, command] of [
      [spare, `init n4 ${cluster.hosts.host(4).ip}:8443 --token ${token.trim()}`],
      [leader, `cluster remove ${other.name} --yes`],
      [leader, 'restore --yes /tmp/before.mcb'],
      [leader, `update --yes /mnt/dns_${version}.update`],
    ] as const)
      expect(await machine.run(`! dnsctl ${command}`)).toContain(`during the update to ${version}`);
    await leader.run('dnsctl tokens revoke n4');

    await resumeUntilReady(first);
    await page.context().close();
    await leader.powerOff();

    await expect
      .poll(async () => (await other.get('/update')).rollout.paused, POLL)
      .toBe(`${leader.name} does not respond`);
    await expect.poll(() => first.phase(), POLL).toBe('installed');
    await cluster.resume(other);
    await leader.powerOn();
    await eventually('the end of the rollout', WAIT_MS, async () => {
      expect((await other.get('/update')).rollout.state).not.toBe('updating');
    });
    page = await cluster.openUpdates(other);
    await expectUpdated(version);
  });

  it('shows a package that was installed by hand, and updates only the other members', async () => {
    const release = { version: '1.3.0', migrations: OF_1_1 };
    const [byHand] = othersThan(leader);
    await writeRelease(project, release);

    await upgrade(byHand.root, release.version);

    await expect(rowOf(byHand)).toShow(release.version);
    for (const member of othersThan(byHand)) await expect(rowOf(member)).toShow(cluster.version);
    await plan(release);
    await expect(rowOf(byHand)).toShow('Already installed');
    await confirm();
    await expectUpdated(release.version);
    for (const history of await installations())
      expect(history.filter((it) => it === release.version)).toHaveLength(1);
  });

  it("runs with the README's command on a member, which restarts meanwhile", async () => {
    const version = '1.4.0';
    const [member] = othersThan(leader);
    await writeRelease(project, { version, migrations: OF_1_1 });
    const command = updateCommand.trim().replace(/dns_[\d.]+update/, `dns_${version}.update`);

    const output = await member.run(`cd /mnt; ${command} --yes`);

    expect(output).toContain(`What is <b>new</b> in ${version}`);
    expect(output).toContain(`The cluster runs ${version}`);
    await expectUpdated(version);
  });

  it('rolls a waiting upgrade back if its migration fails after the last member has started', async () => {
    const version = '1.5.0';
    await plan({ version, migrations: [...OF_1_1, 'unmarkedFailure'] });

    await confirm();

    await expect(await expectRolledBack(version)).toShow('no such table: only_in_a_copy');
  });

  it('completes a waiting upgrade, whose plan announces the outage', async () => {
    const version = '2.0.0';
    const shown = await plan({ version, migrations: OF_2_0 });
    await expect(shown).toShow('There is an outage');
    await expect(shown).toShow('a rollback is impossible');

    await confirm();

    await expectUpdated(version);
    expect(await cluster.tables()).toContain('labels');
  });

  it("installs the cluster's release on a replacement machine through its setup page, which then joins", async () => {
    const release = { version: '2.0.0', migrations: OF_2_0 };
    if (cluster.version !== release.version) {
      await plan(release);
      await confirm();
      await expectUpdated(release.version);
    }
    const [lost, remaining] = othersThan(await cluster.leader());
    await lost.powerOff();
    members.splice(members.indexOf(lost), 1);
    await remaining.run(`dnsctl cluster remove ${lost.name} --force --yes`);
    const token = (await remaining.run('dnsctl tokens add n4 2> /dev/null')).trim();
    const replacement = await cluster.boot(4);
    const [link] = /https:\S+#setup=[\w-]+/.exec(
      await installForSetup(replacement.root, FACTORY_VERSION),
    );
    const setup = await openPage(cluster.browser, link);
    setup.setDefaultTimeout(WAIT_MS);
    await startJoin(setup, token);
    await expect(setup.getByRole('alert')).toShow('Install an update');

    await click(setup, 'Install an update');
    await setup.getByLabel('Update file').setInputFiles(await writeRelease(project, release));
    await click(setup, 'Install');

    await timed('standalone', () => setup.getByText('This machine runs version 2.0.0').waitFor());
    await startJoin(setup, token);
    await logIn(setup);
    members.push(replacement);
    await cluster.expectRelease(release.version);
    page = await cluster.openUpdates(replacement);
    await expect(rowOf(replacement)).toShow(release.version);
  });
});
