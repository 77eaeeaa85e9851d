/**
 * Key pairs that somebody has put into the state directory before a bootstrap or join. The only copy of a key may be there:
 * where the operation fails they are as they were, and where it replaces them they are kept.
 */
import { mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { copyFileAtomic, syncDirectory } from '@microcluster/dqlite/internal/atomic-file';
import { isLink, isPresent } from '../file-presence.js';
import { fileNameOf, STATE_LAYOUT } from '../layout.js';
import { isSelfMade, type KeyPair } from './generate.js';
import { loadKeyPair, writeKeyPair } from './key-pair-files.js';

/** Where their copies are while the operation is under way. */
const FOUND = STATE_LAYOUT.operatorKeys.name;
const SERVERS = STATE_LAYOUT.certificates.name;
const OF_SERVERS = /^[^.].*\.(?:crt|key|ca)$/;
const OF_MEMBER = /^(?:server|cluster)\.(?:crt|key|ca)$/;
/** What an operator has put there and no bootstrap or join writes: SQL for the next start, a list of revoked certificates. */
const OF_OPERATOR = /^(?:patch\.global\.sql(?:\.applying)?|ca\.crl)$/;

/** Copies them, before anything else of the operation. */
export async function keepFoundKeys(stateDir: string): Promise<void> {
  const kept = path.join(stateDir, FOUND);
  await rm(kept, { recursive: true, force: true });
  const files = await foundIn(stateDir);
  if (files.length === 0) return;
  await mkdir(path.join(kept, SERVERS), { recursive: true, mode: 0o700 });
  for (const file of files) await copy(file, stateDir, kept);
  for (const directory of [path.join(kept, SERVERS), kept, stateDir])
    await syncDirectory(directory);
}

/**
 * Copies what else somebody has put there, before a failed bootstrap or join is undone. Not earlier: a joiner runs the SQL,
 * which must not be there again then.
 */
export async function keepFoundFiles(stateDir: string): Promise<void> {
  const files = (await readdir(stateDir)).filter((name) => OF_OPERATOR.test(name));
  if (files.length === 0) return;
  const kept = path.join(stateDir, FOUND);
  await mkdir(path.join(kept, SERVERS), { recursive: true, mode: 0o700 });
  for (const file of files) await copy(file, stateDir, kept);
  for (const directory of [kept, stateDir]) await syncDirectory(directory);
}

/**
 * Puts them back after the state has been wiped. Can be repeated until {@link settleFoundKeys} ends it.
 *
 * @returns the member's own pair, where it is one of them
 */
export async function putBackFoundKeys(stateDir: string): Promise<KeyPair | undefined> {
  const kept = path.join(stateDir, FOUND);
  if (!(await isPresent(kept))) return undefined;
  const files = (await keyFilesIn(kept)).filter((file) => !file.startsWith('server.'));
  for (const file of files) {
    const place = path.join(stateDir, file);
    // One that is mounted there was never away, and may be read-only.
    if (!(await isLink(place)) && !(await isPresent(place))) await copy(file, kept, stateDir);
  }
  const present = await loadKeyPair(stateDir, 'server');
  // Somebody has put another one there since the daemon died.
  if (present !== undefined && !isSelfMade(present.certificate, 'server')) return present;
  const server = await loadKeyPair(kept, 'server');
  // The daemon has made a new one already, of which no half may be left.
  if (server !== undefined) await writeKeyPair(stateDir, 'server', server);
  return server;
}

/**
 * Deletes the copies, unless one of the files is another one now.
 *
 * @param now for the name of the directory
 * @returns the directory where they stay then
 */
export async function settleFoundKeys(stateDir: string, now: Date): Promise<string | undefined> {
  const kept = path.join(stateDir, FOUND);
  if (!(await isPresent(kept))) return undefined;
  const isReplaced = await Promise.all(
    (await keyFilesIn(kept)).map(async (file) => {
      const [before, after] = await Promise.all(
        [kept, stateDir].map((root) => readFile(path.join(root, file)).catch(() => undefined)),
      );
      return before !== undefined && after?.equals(before) !== true;
    }),
  );
  if (!isReplaced.includes(true)) {
    await rm(kept, { recursive: true, force: true });
    return undefined;
  }
  const time = now.toISOString().replaceAll(/[-:]|\.\d+Z$/g, '');
  const stay = path.join(stateDir, fileNameOf(STATE_LAYOUT.replacedOperatorKeys, time));
  await rename(kept, stay);
  await syncDirectory(stateDir);
  return stay;
}

/** All that no daemon has made by itself. A key can be there without its certificate, which is still to be signed. */
async function foundIn(stateDir: string): Promise<string[]> {
  const files = (await keyFilesIn(stateDir)).filter((file) => !OF_OPERATOR.test(file));
  const isFound = await Promise.all(
    files.map(async (file) => {
      const { dir, name } = path.parse(file);
      try {
        const certificate = await readFile(path.join(stateDir, dir, `${name}.crt`), 'utf8');
        return !isSelfMade(certificate, name);
      } catch {
        return true;
      }
    }),
  );
  return files.filter((_, index) => isFound[index]);
}

/** Relative to `root`. */
async function keyFilesIn(root: string): Promise<string[]> {
  const own = (await readdir(root)).filter(
    (name) => OF_MEMBER.test(name) || OF_OPERATOR.test(name),
  );
  const servers = (await readdir(path.join(root, SERVERS))).filter((name) => OF_SERVERS.test(name));
  return [...own, ...servers.map((name) => path.join(SERVERS, name))];
}

function copy(file: string, from: string, to: string): Promise<void> {
  return copyFileAtomic(path.join(from, file), path.join(to, file));
}
