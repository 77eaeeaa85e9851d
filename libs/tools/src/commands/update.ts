/** `microcluster update generate-key` and `microcluster update sign`. Neither needs a project. */
import { generateKeyPairSync } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { ToolError } from '../tool-error.js';
import { readPackage, type BuiltPackage } from '../update/read-package.js';
import { signPackages } from '../update/sign-packages.js';
import { listKeyCommand, readSigningInput, type SigningFlags } from '../update/signing-input.js';

export async function generateKey(file: string): Promise<void> {
  const { privateKey } = generateKeyPairSync('ed25519');
  const pem = privateKey.export({ type: 'pkcs8', format: 'pem' });
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  try {
    await writeFile(file, pem, { flag: 'wx', mode: 0o600, flush: true });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    throw new ToolError(`${file} already exists. Choose another name for the new key.`);
  }
  console.log(`Wrote the private key to ${file}
Keep it out of the project and its repository, and back it up. Anyone who has it can sign updates that run as root.

List the public key by running this in the project's folder:
  ${listKeyCommand(privateKey)}`);
}

export async function sign(
  [first, ...others]: readonly [string, ...string[]],
  flags: SigningFlags & { readonly out?: string },
): Promise<void> {
  const input = await readSigningInput(flags);
  const packages: [BuiltPackage, ...BuiltPackage[]] = [await readPackage(first)];
  for (const path of others) packages.push(await readPackage(path));
  await signPackages(packages, input, flags.out ?? dirname(first));
}
