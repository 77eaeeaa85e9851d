/** `microctl secret generate`: creates the secret with which machines form a cluster. */
import { randomBytes } from 'node:crypto';
import { open, rm, type FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { quoted } from '@microcluster/nest/operator-input';
import type { Terminal } from '../terminal.js';

const SECRET_BYTES = 32;

/** Writes a new secret to `file`, or prints it if there is no file or the file is `-`. */
export async function generateSecret(terminal: Terminal, file = '-'): Promise<void> {
  const line = `${randomBytes(SECRET_BYTES).toString('hex')}\n`;
  if (file === '-') return terminal.out(line);
  const handle = await create(file);
  try {
    await handle.writeFile(line);
    await handle.sync();
  } catch (error) {
    // Delete the file, because an empty file would make the next attempt fail too.
    await rm(file, { force: true });
    throw error;
  } finally {
    await handle.close();
  }
}

/** Fails if anything has this name, including a symbolic link. */
async function create(file: string): Promise<FileHandle> {
  if (file === '') throw new Error('The path of the secret file is empty');
  try {
    return await open(file, 'wx', 0o600);
  } catch (cause) {
    const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
    if (code === 'EEXIST') {
      const message = `${quoted(file)} already exists and was not changed; name a file that does not exist`;
      throw new Error(message, { cause });
    }
    if (code === 'ENOENT') {
      const message = `There is no directory ${quoted(path.dirname(file))}; create it first`;
      throw new Error(message, { cause });
    }
    throw cause;
  }
}
