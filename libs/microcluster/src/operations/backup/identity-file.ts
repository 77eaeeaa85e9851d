/** Creates the private key that decrypts backups. Only `microctl` runs it, so the key never reaches a member. */
import { open, rm } from 'node:fs/promises';
import path from 'node:path';
import { syncDirectory } from '@microcluster/dqlite/internal/atomic-file';
import { currentDate } from '@microcluster/dqlite/internal/timers';

/**
 * Writes a new key in the format of `age-keygen`, with mode 0600. The file is durable before any backup depends on it.
 *
 * @returns the public key
 * @throws a system error, which is `EEXIST` if the file exists
 */
export async function createIdentityFile(file: string): Promise<string> {
  const { generateX25519Identity, identityToRecipient } = await import('age-encryption');
  const identity = await generateX25519Identity();
  const recipient = await identityToRecipient(identity);
  const created = currentDate()
    .toISOString()
    .replace(/\.\d+Z$/, 'Z');
  await using handle = await open(file, 'wx', 0o600);
  try {
    await handle.writeFile(`# created: ${created}\n# public key: ${recipient}\n${identity}\n`);
    await handle.sync();
    await syncDirectory(path.dirname(file));
  } catch (error) {
    await rm(file, { force: true });
    throw error;
  }
  return recipient;
}
