/** Makes one update file from the packages of one release. */
import { join } from 'node:path';
import { publicKeyText, UPDATE_FILE_EXTENSION } from '@microcluster/nest/internal/updates';
import { ToolError } from '../tool-error.js';
import type { BuiltPackage } from './read-package.js';
import type { SigningInput } from './signing-input.js';
import { writeUpdateFile } from './write-update-file.js';

export async function signPackages(
  packages: readonly [BuiltPackage, ...BuiltPackage[]],
  { keys, notes }: SigningInput,
  folder: string,
): Promise<void> {
  const [first] = packages;
  const { name, version, updateKeys } = first;
  for (const [index, other] of packages.entries()) {
    if (other.name !== name || other.version !== version) {
      throw new ToolError(
        `${first.path} is ${name} ${version}, but ${other.path} is ${other.name} ${other.version}. Pass the packages of one release.`,
      );
    }
    if (new Set(other.updateKeys).symmetricDifference(new Set(updateKeys)).size > 0) {
      throw new ToolError(
        `${first.path} and ${other.path} list different keys in "microcluster.updateKeys". Build both from the same source.`,
      );
    }
    const same = packages.slice(0, index).find((it) => it.architecture === other.architecture);
    if (same !== undefined) {
      throw new ToolError(
        `${same.path} and ${other.path} are both for ${other.architecture}. Pass one package for each architecture.`,
      );
    }
  }
  // Only warn, because members check the signature against the list of their installed release.
  for (const key of keys.map(publicKeyText).filter((it) => !updateKeys.includes(it))) {
    console.warn(
      `Warning: This release does not list the signing key ${key} in "microcluster.updateKeys". Unless you are retiring that key, check the list and the key file.`,
    );
  }
  const file = join(folder, `${name}_${version}${UPDATE_FILE_EXTENSION}`);
  await writeUpdateFile({ file, name, version, notes, packages, keys });
  console.log(`Wrote ${file}`);
}
