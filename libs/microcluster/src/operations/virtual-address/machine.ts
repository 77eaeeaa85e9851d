/** What the checks of a virtual address need from this machine: its programs, and the IPs behind names. */
import { access, constants } from 'node:fs/promises';
import path from 'node:path';
import { resolver } from '@microcluster/dqlite/internal/dialing';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { Address } from '../../protocol/address.js';
import type { Environment } from '../../settings/read-settings.js';

const LOOKUP_TIMEOUT_MS = 2_000;
/** Searched after the `PATH`, which has no `sbin` for users other than root. */
const SYSTEM_FOLDERS = ['/usr/local/sbin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];

/** The IPs of addresses with or without a port. A name that does not resolve is left out. */
export async function ipsOf(addresses: readonly (string | undefined)[]): Promise<string[]> {
  const signal = timeLimit(LOOKUP_TIMEOUT_MS);
  const ips = await Promise.all(
    addresses.map(async (text = '') => {
      const parsed = Address.tryParse(text, { defaultPort: 1 });
      return parsed === undefined ? [] : resolver.resolve(parsed.hostname, signal).catch(() => []);
    }),
  );
  return ips.flat();
}

/** @throws InvalidValueError that names the package to install */
export async function findProgram(
  name: string,
  inPackage: string,
  environment: Environment,
): Promise<string> {
  const folders = [...(environment['PATH']?.split(path.delimiter) ?? []), ...SYSTEM_FOLDERS];
  for (const file of folders.filter(path.isAbsolute).map((folder) => path.join(folder, name))) {
    try {
      await access(file, constants.X_OK);
      return file;
    } catch {
      // Try the next folder.
    }
  }
  throw new InvalidValueError(
    `The virtual address needs the program ${name}; install it, for example with: apt-get install ${inPackage}`,
  );
}
