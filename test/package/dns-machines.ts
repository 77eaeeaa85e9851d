/** Builds the package of `examples/dns`, and installs it on machines with systemd, with the commands of its README. */
import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import os from 'node:os';
import { dirname, join } from 'node:path';
import { chromium, type Browser, type Page } from 'playwright-core';
import { findChromium } from '../../scripts/browser.mjs';
import { blocksBelow } from '../docs/document.js';
import type { Sandbox } from '../docs/sandbox.js';
import { ciTool } from '../support/ci-tool.js';
import { canCreateHosts, ipIn, type Host } from '../support/hosts.js';
import { REPOSITORY } from '../support/programs.js';
import { canBootRoot, OFFLINE_APT, ThrowawayRoot } from './throwaway-root.js';

const hasDpkg = spawnSync('dpkg-shlibdeps', ['--version']).status === 0;
const tools = await Promise.all(
  ['systemctl', 'keepalived', 'dnsmasq', 'dig', 'lintian'].map(ciTool),
);
export const [systemctl, keepalived, dnsmasq, dig, lintian] = tools;
export const browser = await findChromium();
export const canRun = hasDpkg && canCreateHosts && canBootRoot && tools.every(Boolean);
const unpacked = (program: string) => join(program, '../../root');

export const ADDRESS = ipIn(0, 100);
export const DEB = 'SOURCE_DATE_EPOCH=1700000000 npm run --silent deb -- --compression none';

/** The README's blocks, with the test's addresses. */
export const section = async (heading: string) =>
  (await blocksBelow('examples/dns/README.md', heading)).map(({ text }) =>
    text
      .replaceAll(/192\.0\.2\.(\d|100)\b/g, (_, number) => ipIn(0, Number(number)))
      .replaceAll('sudo ', '')
      .replace('_amd64', '_*'),
  );
export const SIGNING_KEY = 'dns-signing.key';
const [generateKey, build] = (await section('## Build')).map((block) => block.replace('~/', ''));
const [withSetupPage] = await section('## Install');
const [secret, environment, installation, addFirstUser] = await section(
  '## Form the cluster without a browser',
);
export const addUser = addFirstUser;

/** Makes dpkg see the unpacked dnsmasq as installed. */
const DNSMASQ_PACKAGE = `
  mkdir -p /tmp/empty/DEBIAN
  printf 'Package: dnsmasq-base\\nVersion: 99\\nArchitecture: all\\nMaintainer: Test\\nDescription: Test\\n' > /tmp/empty/DEBIAN/control
  dpkg-deb --build /tmp/empty /tmp/empty.deb
  dpkg --status dnsmasq-base | grep -q 'ok installed' || dpkg --install /tmp/empty.deb`;

export async function runIn(project: Sandbox, script: string): Promise<string> {
  const env = { VITEST: '', PATH: `${dirname(dnsmasq)}:${process.env['PATH']}` };
  const { code, output } = await project.run(script, env);
  if (code !== 0) throw new Error(`${script}\nfailed:\n${output}`);
  return output;
}

/** Copies the example of a built clone into the empty `project`, with everything that a machine needs. */
export async function buildPackage(project: Sandbox, clone = REPOSITORY): Promise<void> {
  // An earlier release cannot build a package if another GCC's libraries come first on the loader's path.
  const libraries = `export LD_LIBRARY_PATH=/usr/lib/${os.machine()}-linux-gnu`;
  const unsigned = build.replace('npm test', '').replace(/npm run deb.*/, DEB);
  const signed = `${generateKey.trim()} | grep 'npm pkg set' | sh
    ${build.replace('npm test', '').replace('npm run deb --', DEB)}`;
  await runIn(
    project,
    `tar -cC '${clone}/examples/dns' --exclude-ignore .gitignore . | tar -x
    npm run --prefix '${clone}' pack -- "$PWD/packages"
    npm install --prefer-offline --no-package-lock ./packages/*.tgz
    ${clone === REPOSITORY ? signed : `${libraries}\n${unsigned}`}
    ${secret}
    tar -cf keepalived.tar -C '${unpacked(keepalived)}' .
    tar -cf dnsmasq.tar -C '${unpacked(dnsmasq)}' .`,
  );
  await writeFile(join(project.directory, 'dns.env'), environment);
}

/** The machine has the project's folder at `/mnt`. */
export function boot(project: Sandbox, host: Host): Promise<ThrowawayRoot> {
  return ThrowawayRoot.boot(project.directory, host, unpacked(systemctl));
}

/** Gives a machine what its package mirror would provide, and enters a folder with the packages. */
const PREPARE = `${OFFLINE_APT}; ${DNSMASQ_PACKAGE}
  for tool in keepalived dnsmasq; do tar -xf /mnt/$tool.tar -C / --keep-directory-symlink; done
  mkdir /tmp/files; cd /tmp/files; ln -s /mnt/*.deb .`;

/** Installs the package with a list of founders. @param variables lines to add to `dns.env` */
export function install(machine: ThrowawayRoot, version: string, variables = ''): Promise<string> {
  return machine.run(`${PREPARE}
    cp /mnt/secret /mnt/dns.env .
    echo '${variables}' >> dns.env
    ${installation.replace(/dns_[\d.]+_/, `dns_${version}_`)}`);
}

/** Installs only the package, in a terminal, with the logging that apt has by default. */
export function installForSetup(machine: ThrowawayRoot, version?: string): Promise<string> {
  const command = version ? withSetupPage.replace(/dns_[\d.]+_/, `dns_${version}_`) : withSetupPage;
  return machine.run(`${PREPARE}
    sed -i 's/Use-Pty "0"/Use-Pty "1"/' /etc/apt/apt.conf
    script --quiet --return --command '${command.trim()}' /dev/null`);
}

/** Runs Chromium on a host. @param rules for its resolver, which knows no other name */
export async function launchOn(host: Host, ...rules: string[]): Promise<Browser> {
  const executablePath = join(host.directory, 'chromium');
  const command = [...host.prefix, browser].map((word) => `'${word.replaceAll("'", `'\\''`)}'`);
  await writeFile(executablePath, `#!/bin/sh\nexec ${command.join(' ')} "$@"\n`, { mode: 0o755 });
  const all = [...rules, 'MAP * ~NOTFOUND', `EXCLUDE ${ipIn(0, 0).replace(/0$/, '*')}`];
  const args = [`--host-resolver-rules=${all.join(', ')}`, '--no-proxy-server', '--disable-gpu'];
  return chromium.launch({ executablePath, args });
}

export const visit = (page: Page, name: string) =>
  page.getByRole('navigation').getByRole('link', { name }).click();

/** Opens a dialog, fills in its fields, and submits it. */
export async function submit(
  page: Page,
  button: string,
  fields: Record<string, string>,
): Promise<void> {
  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: button, exact: true }).click();
  for (const [label, value] of Object.entries(fields)) {
    const field = dialog.getByLabel(new RegExp(`^${label}`));
    await (label === 'Type' ? field.selectOption(value) : field.fill(value));
  }
  await dialog.locator('[type=submit]').click();
  await dialog.waitFor({ state: 'detached' });
}

export function upgrade(machine: ThrowawayRoot, version: string): Promise<string> {
  return machine.run(`
    apt-get install --option Dpkg::Options::=--force-confold /mnt/dns_${version}_*.deb
    curl --fail --silent --retry 120 --retry-delay 1 --retry-all-errors http://127.0.0.1:9464/rolloutz`);
}

/** The network namespace outlives the machine, and would keep its addresses. */
export async function powerOff(machine: ThrowawayRoot, host: Host): Promise<void> {
  await host.run('ip', 'link', 'set', 'eth0', 'down');
  await machine.powerOff();
  await host.run('ip', 'address', 'flush', 'to', ADDRESS);
}
