/** Derives signed releases from one built package of the DNS example, because a build takes minutes. */
import { createPrivateKey } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { writeUpdateFile } from '../../libs/tools/src/update/write-update-file.js';
import type { Sandbox } from '../docs/sandbox.js';
import { buildPackage, runIn, SIGNING_KEY } from './dns-machines.js';

/** With `UPDATE_TEST_DEFAULTS=1`, the installer has its real deadlines, and the package has all its files. */
export const HAS_DEFAULTS = process.env['UPDATE_TEST_DEFAULTS'] === '1';

export interface Release {
  readonly version: string;
  /** Names in `update-release.mjs`. They follow the example's own migrations. */
  readonly migrations: readonly string[];
  readonly fault?: 'exit' | 'unready' | 'crash';
  /** If set, only a machine that has this file has the fault. */
  readonly faultMarker?: string;
  readonly crashAfterSeconds?: number;
}

/** The daemon loads none of these, and they are most of what dpkg would unpack. */
const PRUNE = `
  rm -r node_modules/typeorm/browser
  find node_modules -type f \\( -name '*.map' -o -name '*.md' -o -name '*.ts' -o -name '*.[cm]ts' \\) -delete`;

/** Builds the package as its README says, and unpacks it with `update-release.mjs` into the folder `template`. */
export async function buildTemplate(project: Sandbox): Promise<void> {
  await buildPackage(project);
  await runIn(
    project,
    `dpkg-deb --raw-extract dns_*.deb template
    rm dns_*.deb dns_*.update
    cd template/usr/lib/dns/[0-9]*
    ${HAS_DEFAULTS ? '' : PRUNE}
    cp '${join(import.meta.dirname, 'update-release.mjs')}' dist/release.mjs
    sed -i -e "1i import { Faults } from './release.mjs';" -e 's/providers: \\[/&Faults, /' dist/app.module.js
    sed -i -e "1i import { addedMigrations } from '../release.mjs';" -e 's/^];/...addedMigrations];/' dist/migrations/index.js`,
  );
}

/** Writes `dns_VERSION_ARCHITECTURE.deb` and `dns_VERSION.update` into the project. @returns the path of the latter */
export async function writeRelease(project: Sandbox, release: Release): Promise<string> {
  const { version } = release;
  const inProject = (name: string) => join(project.directory, name);
  await writeFile(inProject('release.json'), JSON.stringify(release));
  // The copy has hard links, so every change must replace its file.
  const output = await runIn(
    project,
    `rm -rf tree; cp -al template tree; cd tree
    built=$(sed -n 's/^Version: //p' DEBIAN/control); bundle=usr/lib/dns/${version}
    [ $built = ${version} ] || mv usr/lib/dns/$built $bundle
    mv ../release.json $bundle/dist
    rename="s/\${built//./[.]}/${version}/g"
    for link in $(find usr -type l -lname "*/$built/*"); do ln -sfn $(readlink $link | sed "$rename") $link; done
    grep -rlIF --exclude '*js' $built DEBIAN usr/bin usr/share usr/lib/systemd | xargs sed -i "$rename"
    sed -i '/"version"/s/: ".*"/: "${version}"/' $bundle/package.json
    rm DEBIAN/md5sums; find usr -type f -exec md5sum {} + > DEBIAN/md5sums
    dpkg-deb --root-owner-group -Znone --build . .. > /dev/null
    dpkg --print-architecture`,
  );
  const architecture = output.trim();
  const file = inProject(`dns_${version}.update`);
  await writeUpdateFile({
    file,
    name: 'dns',
    version,
    notes: `What is <b>new</b> in ${version}`,
    packages: [{ architecture, path: inProject(`dns_${version}_${architecture}.deb`) }],
    keys: [createPrivateKey(await readFile(inProject(SIGNING_KEY)))],
  });
  return file;
}
