/** A customer follows the problems of the Overview to their actions, without a shell. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { generateKeyPair } from '../../libs/microcluster/src/state/certificates/generate.js';
import type { Daemon } from '../support/daemon.js';
import { ADMINISTRATOR, startAppliances } from './support/appliances.js';
import { loginLink } from './support/cluster.js';
import { it, redeem, visit } from './support/harness.js';
import { expectUsable } from './support/pages.js';

const field = (page: Page, label: string) => page.getByLabel(label, { exact: true });
const problemsOn = (page: Page, hasText: string) =>
  page.getByRole('region', { name: 'Problems' }).getByRole('listitem').filter({ hasText });

async function logIn(page: Page): Promise<void> {
  await field(page, 'Name').fill(ADMINISTRATOR.user);
  await field(page, 'Password').fill(ADMINISTRATOR.password);
  await page.getByRole('button', { name: 'Log in' }).click();
  await visit(page, 'Overview');
}

const filesOf = ({ stateDir }: Daemon) => [`${stateDir}.crt`, `${stateDir}.key`];

/** Issues a certificate, and returns the paths of its files. */
function issue(daemon: Daemon, days: number, key: 'new key' | 'same key') {
  const [crtFile, keyFile] = filesOf(daemon);
  const request = `req -x509 -nodes -days ${days} -subj /O=Example -addext subjectAltName=DNS:db.example`;
  const ofKey =
    key === 'new key' ? '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout' : '-new -key';
  const args = [...`${request} ${ofKey}`.split(' '), keyFile, '-out', crtFile];
  execFileSync('openssl', args, { stdio: 'pipe' });
  return [crtFile, keyFile];
}

it('leads from a dead member to a cluster whose keys no former member has', async ({
  page,
  browser,
}) => {
  await using machines = await startAppliances(3);
  const [first, second, dead] = machines;
  const { daemon } = first;
  const install = (days: number) =>
    daemon.control('certificates', 'set', 'management', ...issue(daemon, days, 'same key'));
  const warnings = async (): Promise<string[]> =>
    JSON.parse((await second.daemon.tryControl('doctor', '--format', 'json')).out)
      .filter(({ severity }: { severity: string }) => severity !== 'info')
      .map(({ problem }: { problem: string }) => problem);
  await first.link();
  await first.bootstrap();
  for (const other of [second, dead])
    await other.daemon.join(await daemon.issueToken(other.daemon.name));
  const dialog = page.getByRole('dialog');

  // This certificate is backdated, so it is in the last quarter of its lifetime.
  const expiring = await generateKeyPair({
    validDays: 10,
    subject: { organization: 'Example', commonName: 'db.example' },
    commonName: 'db.example',
  });
  const [crtFile, keyFile] = filesOf(daemon);
  writeFileSync(crtFile, expiring.certificate);
  writeFileSync(keyFile, expiring.privateKey);
  await daemon.control('certificates', 'set', 'management', crtFile, keyFile);
  await expect.poll(warnings).toEqual([expect.stringContaining('expires in 10 days')]);
  await page.goto(first.url);
  await logIn(page);
  await problemsOn(page, 'expires in').getByRole('link', { name: 'Install a certificate' }).click();
  await page.getByRole('button', { name: 'Install certificate' }).waitFor();
  await install(300);
  await page.reload();
  await visit(page, 'Overview');

  await dead.daemon.kill();
  await expect
    .poll(warnings)
    .toEqual([expect.stringMatching(/^c3 .* does not respond.*One more failure stops/)]);
  {
    await using profile = await browser.newContext({ ignoreHTTPSErrors: true });
    const viewer = await profile.newPage();
    await redeem(viewer, await loginLink(daemon, { scopes: 'viewer' }));
    await visit(viewer, 'Overview');
    await expect(problemsOn(viewer, 'c3')).toShow('“Remove c3” needs the scope members');
    expect(await problemsOn(viewer, 'c3').getByRole('button').count()).toBe(0);
  }
  const remove = problemsOn(page, 'c3').getByRole('button', { name: 'Remove c3' });
  await remove.waitFor();
  expect(await problemsOn(page, 'c3').innerText()).not.toContain('microctl');
  await expectUsable(page);
  await remove.click();
  await field(page, 'Type c3 to confirm').fill('c3');
  await dialog.getByRole('button', { name: 'Remove member' }).click();
  await dialog.getByRole('button', { name: 'Replace c3' }).waitFor();
  await page.keyboard.press('Escape');

  await problemsOn(page, 'had the cluster key').getByRole('button', { name: 'Repair' }).click();
  await dialog.getByRole('button', { name: 'Repair' }).click();
  await page.getByRole('heading', { name: 'Log in' }).waitFor();
  expect(await page.getByRole('main').innerText()).toMatch(/Repaired the problem.*Log in again/);
  await logIn(page);

  const exposed = [expect.stringMatching(/^c3 .*private key.*"management"/)];
  await expect.poll(warnings).toEqual(exposed);
  await problemsOn(page, 'two members').getByRole('button', { name: 'Add member' }).waitFor();
  await install(400);
  await expect.poll(warnings).toEqual(exposed);
  await page.reload();
  await problemsOn(page, 'private key')
    .getByRole('link', { name: 'Install a certificate' })
    .click();
  await page.getByRole('button', { name: 'Install certificate' }).click();
  const [certificate, key] = issue(daemon, 300, 'new key');
  const archive = execFileSync('tar', ['-cz', certificate, key], { stdio: 'pipe' });
  const upload = (label: string, name: string, buffer: Buffer) =>
    field(page, label).setInputFiles({ name, mimeType: 'application/octet-stream', buffer });
  await upload('Certificate', 'files.tgz', archive);
  await dialog.getByRole('button', { name: 'Install', exact: true }).click();
  await expect(dialog).toShow('Unpack it');
  await upload('Certificate', 'db.crt', readFileSync(certificate));
  await upload('Private key', 'db.key', readFileSync(key));
  await dialog.getByRole('button', { name: 'Install', exact: true }).click();
  await expect(dialog).toShow('The certificate is installed');
  await expect.poll(warnings).toEqual([]);
});
