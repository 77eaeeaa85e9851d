/** Lets systemd plan a boot with our units, whose folders are on network volumes. Nothing is started. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { installerPathUnit, installerUnit } from '../../libs/tools/src/deb/installer-files.js';
import {
  serviceUnit,
  virtualAddressPathUnit,
  virtualAddressReloadUnit,
  virtualAddressUnit,
} from '../../libs/tools/src/deb/service-files.js';
import { REPOSITORY } from '../support/programs.js';

const hasSystemd = spawnSync('systemd-analyze', ['--version']).status === 0;

const read = (file: string) => readFileSync(join(REPOSITORY, file), 'utf8');
const example = (unit: string) => [
  unit,
  read(`examples/dns/system/usr/lib/systemd/system/${unit}`),
];
const guide = read('docs/develop/control-another-service.md').matchAll(
  /^# system\/usr\/lib\/systemd\/system\/([^/\n]+)\n(.*?)^```/gms,
);

it.runIf(hasSystemd).each([
  [
    'the package',
    {
      'notes.service': serviceUnit('notes'),
      'notes-virtual-address.service': virtualAddressUnit('notes'),
      'notes-virtual-address-reload.path': virtualAddressPathUnit('notes'),
      'notes-virtual-address-reload.service': virtualAddressReloadUnit('notes'),
      'notes-update.path': installerPathUnit('notes'),
      'notes-update.service': installerUnit('notes'),
    },
  ],
  [
    'the DNS example',
    Object.fromEntries(
      ['dns-dnsmasq.service', 'dns-dnsmasq-reload.path', 'dns-dnsmasq-reload.service'].map(example),
    ),
  ],
  ['the guide', Object.fromEntries([...guide].map(([, unit, text]) => [unit, text]))],
])('the units of %s cause no ordering cycle', (_, units) => {
  const folder = mkdtempSync(join(tmpdir(), 'units-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const volumes = ['notes', 'dns-dnsmasq', 'gateway-haproxy'].map((name) => [
    `var-lib-${name.replace('-', '\\x2d')}.mount`,
    `[Mount]\nWhat=/dev/sdb1\nWhere=/var/lib/${name}\nOptions=_netdev,nofail\n`,
  ]);
  const files = {
    ...units,
    ...Object.fromEntries(volumes),
    // Like NetworkManager, it keeps the default dependencies and precedes `network.target`.
    'network-manager.service':
      '[Unit]\nWants=network.target\nBefore=network.target\n[Service]\nExecStart=/bin/true\n',
    'boot.target': `[Unit]\nRequires=basic.target\nAfter=basic.target\nWants=network-manager.service ${Object.keys(units).join(' ')}\n`,
  };
  for (const [name, text] of Object.entries<string>(files)) writeFileSync(join(folder, name), text);

  const { stderr } = spawnSync('systemd-analyze', ['verify', '--man=no', 'boot.target'], {
    cwd: folder,
    env: {
      ...process.env,
      SYSTEMD_UNIT_PATH: `${folder}:/usr/lib/systemd/system:/lib/systemd/system`,
    },
    encoding: 'utf8',
    timeout: 30_000,
  });

  expect(Object.keys(units)).toContainEqual(expect.stringMatching(/\.path$/));
  expect(stderr).not.toMatch(/ordering cycle|Failed to/);
});
