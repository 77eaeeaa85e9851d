/** Explains why an operator's files do not form a key pair: a file is missing or has an unexpected name. */
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { originalName } from '../../protocol/operator-input/original-name.js';
import { isLink, isPresent } from '../file-presence.js';

/** Suffixes that other tools give to certificate and key files. */
const ALTERNATIVE_SUFFIXES =
  /^(?:\.(?:crt|cer|cert|der|pem|key|p12|pfx)|[-_.](?:crt|cert|key|fullchain|chain|privkey)\.pem)$/;
/** Generic file names that certbot, Kubernetes and other tools use for every key pair. */
const GENERIC_NAME = /^(?:fullchain|chain|cert|privkey|tls|server)\d*\.(?:pem|crt|key)$/;

/**
 * Describes an incomplete or misnamed key pair, and how to fix it.
 *
 * @returns `undefined` if the pair is complete or entirely absent
 */
export async function describeIncompletePair(
  directory: string,
  name: string,
): Promise<string | undefined> {
  const found = await readdir(directory);
  const files = [`${name}.crt`, `${name}.key`];
  const dangling = await danglingLinks(directory, files);
  if (dangling.length > 0) {
    return (
      `${dangling.join(', ')} in ${directory} ` +
      `${dangling.length === 1 ? 'is a dangling link' : 'are dangling links'}; mount or restore the target, or ` +
      'remove the link'
    );
  }
  const missing = files.filter((file) => !found.includes(file));
  const present = files.filter((file) => found.includes(file));
  const misnamed = found.filter((file) => !files.includes(file) && isPartOf(file, name)).toSorted();
  if (missing.length === 0 || present.length + misnamed.length === 0) return undefined;
  const subject =
    missing.length === 1 ? `file ${missing[0]} is` : `files ${missing.join(', ')} are`;
  const existing = [...present, ...misnamed].join(', ');
  const todo =
    misnamed.length === 0
      ? `add what is missing, or remove ${existing}`
      : `rename ${misnamed.join(', ')} accordingly`;
  return `the ${subject} missing next to ${existing} in ${directory}; ${todo}`;
}

/** Certificate renewal tools keep the real files elsewhere, possibly on a volume that is not mounted yet. */
async function danglingLinks(
  directory: string,
  files: readonly string[],
): Promise<readonly string[]> {
  const isDangling = await Promise.all(
    files.map(async (name) => {
      const file = path.join(directory, name);
      return !(await isPresent(file)) && (await isLink(file));
    }),
  );
  return files.filter((_, index) => isDangling[index]);
}

function isPartOf(file: string, name: string): boolean {
  const original = originalName(file);
  const start = name.toLowerCase();
  return original.startsWith(start) && ALTERNATIVE_SUFFIXES.test(original.slice(start.length));
}

/**
 * Describes generically named files that may be intended for the server `name`, which has no key pair.
 *
 * @returns `undefined` if there are none
 */
export async function describeGenericPair(
  directory: string,
  name: string,
): Promise<string | undefined> {
  const found = (await readdir(directory)).filter((file) => GENERIC_NAME.test(originalName(file)));
  if (found.length === 0) return undefined;
  return (
    `${found.toSorted().join(', ')} in ${directory} may be intended for "${name}"; if so, rename them to ` +
    `${name}.crt and ${name}.key`
  );
}
