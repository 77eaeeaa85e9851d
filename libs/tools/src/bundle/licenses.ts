/** Collects the licenses of the packages in a bundle. */
import { existsSync } from 'node:fs';
import { readFile, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { InstalledPackage } from './installed-package.js';

export const THIRD_PARTY_LICENSES = 'licenses/third-party.txt';

const LICENSE_FILE = /^(licen[cs]e|copying|notice|copyright)([.-].*)?$/i;
/** Where a package that was itself bundled, such as the console, keeps the licenses of the code in it. */
const EMBEDDED_LICENSES = 'dist/THIRD-PARTY-LICENSES.md';
const SEPARATOR = '='.repeat(80);

/** The license and notice files in a package's top folder and its embedded licenses, concatenated. */
export async function licenseText(directory: string): Promise<string> {
  const entries = await readdir(directory, { withFileTypes: true });
  const names = entries
    .filter((entry) => !entry.isDirectory() && LICENSE_FILE.test(entry.name))
    .map(({ name }) => name)
    .toSorted();
  if (existsSync(join(directory, EMBEDDED_LICENSES))) names.push(EMBEDDED_LICENSES);
  const texts = await Promise.all(names.map((name) => readFile(join(directory, name), 'utf8')));
  return texts.map((text) => `${text.trim()}\n`).join('\n');
}

/** One section for each version of a package, sorted by name. */
export async function thirdPartyLicenses(packages: readonly InstalledPackage[]): Promise<string> {
  const sections = new Map<string, string>();
  for (const { name, version, license = 'no license declared', directory } of packages) {
    const text = (await licenseText(directory)) || 'The package contains no license file.\n';
    sections.set(`${name} ${version} (${license})`, text);
  }
  return [...sections.keys()]
    .toSorted()
    .map((title) => `${SEPARATOR}\n${title}\n${SEPARATOR}\n\n${sections.get(title)}`)
    .join('\n');
}
