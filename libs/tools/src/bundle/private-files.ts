/** Keeps a member's state and secrets out of a bundle, which is copied to every machine and readable by every user. */
import { existsSync } from 'node:fs';
import { readFile, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { ToolError } from '../tool-error.js';
import type { CopyFilter } from './file-tree.js';
import { ancestors } from './installed-package.js';

/** A state directory has at least one of these after a daemon's first start. */
const STATE_FILES = ['node.lock', 'control.socket', 'cluster.key', 'database/info.yaml'];
/** Larger files are data, and are not read. */
const MAX_SECRET_BYTES = 1024 * 1024;

/** Like {@link secretIn}, for a file's name and content. */
export function secretKind(name: string, content: Uint8Array): string | undefined {
  if (/^\.npmrc$|^\.env(\.(?!example$|sample$).+)?$/.test(name)) return 'private settings';
  // Dropping NUL makes the ASCII characters of UTF-16 readable. The byte order marks are outside ASCII.
  const text = Buffer.from(content.filter((byte) => byte > 0 && byte < 0x80)).toString();
  if (/-----BEGIN [A-Z ]*PRIVATE KEY-----(\s|\\[rn])+[\w+/:, -]{20}/.test(text)) {
    return 'a private key';
  }
  if (/AGE-SECRET-KEY-[A-Z0-9-]{50}/.test(text)) return 'a private key';
  const lines = text.split(/[\r\n]+/).map((line) => line.trim());
  const values = lines.filter((line) => line !== '' && !line.startsWith('#'));
  const isHexadecimal = values.length > 0 && values.every((line) => /^[\da-f]{64}$/i.test(line));
  return isHexadecimal && !name.endsWith('.sha256') ? 'a cluster secret' : undefined;
}

/** @returns the kind of secret that a file holds, if any */
export async function secretIn(file: string): Promise<string | undefined> {
  if ((await stat(file)).size > MAX_SECRET_BYTES) return undefined;
  return secretKind(basename(file), await readFile(file));
}

export function isStateDirectory(folder: string): boolean {
  return STATE_FILES.some((file) => existsSync(join(folder, file)));
}

/** Accepts every file, or throws. */
export const rejectPrivateFiles: CopyFilter = async (source, isDirectory) => {
  const real = await realpath(source);
  const state = ancestors(isDirectory ? real : dirname(real)).find(isStateDirectory);
  if (state !== undefined) {
    throw new ToolError(
      `Cannot include ${source}: ${state} is a state directory, and each member needs its own keys and data. ` +
        'Move the state directory, or list other assets in package.json.',
    );
  }
  const kind = isDirectory ? undefined : await secretIn(source);
  if (kind === undefined) return true;
  throw new ToolError(
    `Cannot include ${source}: it contains ${kind}. ` +
      'Move it out of the folders that are bundled, and install it on each machine separately.',
  );
};
