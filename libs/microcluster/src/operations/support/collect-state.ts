/** Describes the local state directory. It copies no file, so a key in the wrong file stays out too. */
import { X509Certificate } from 'node:crypto';
import { lstat, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { causesOf } from '../../errors/causes.js';
import { scopeOf, SHARED_SUBDIRECTORIES } from '../../state/layout.js';
import { readTrustFiles } from '../../state/trust/trust-files.js';
import type { Facts } from '../doctor/facts.js';
import { readLogPosition } from '../recovery/log-position.js';
import type { ArchiveContents } from './archive-contents.js';

const FOLDER = 'state-directory';

export async function collectState(facts: Facts, contents: ArchiveContents): Promise<void> {
  const { stateDir, self, lastNodes, failedUpdates } = facts;
  const readers: Record<string, () => Promise<unknown>> = {
    files: () => listFiles(stateDir),
    'raft-log': async () => (await readLogPosition(stateDir)) ?? null,
    'server-certificate': () => describeCertificate(path.join(stateDir, 'server.crt')),
    'cluster-certificate': () => describeCertificate(path.join(stateDir, 'cluster.crt')),
    'trust-store': async () => {
      const { entries, invalidFiles } = await readTrustFiles(path.join(stateDir, 'truststore'));
      const members = [...entries.values()].map(({ name, address, fingerprint }) => ({
        name,
        address,
        fingerprint,
      }));
      return { members, invalid_files: [...invalidFiles.keys()] };
    },
  };
  contents.addJson(`${FOLDER}/member.json`, {
    ...self,
    raft_configuration: lastNodes,
    failed_migrations: failedUpdates,
  });
  for (const [name, read] of Object.entries(readers)) {
    const file = `${FOLDER}/${name}.json`;
    await read().then(
      (value) => contents.addJson(file, value),
      (error: unknown) => contents.addMissing(file, reasonOf(error)),
    );
  }
}

/** A parser's message can quote the file, so only the errors of system calls are passed on. */
function reasonOf(error: unknown): string {
  const failedCall = [...causesOf(error)].find(
    (cause): cause is Error => cause instanceof Error && 'syscall' in cause,
  );
  return failedCall?.message ?? 'Its source in the state directory is damaged';
}

/** Lists only the framework's files, because an application may name its files after its data. */
async function listFiles(stateDir: string): Promise<object[]> {
  const inFolders = [...SHARED_SUBDIRECTORIES, 'database'].map(async (folder) => {
    const names = await readdir(path.join(stateDir, folder)).catch(() => []);
    return names.map((name) => `${folder}/${name}`);
  });
  const declared = (await readdir(stateDir)).filter((name) => scopeOf('', name) !== undefined);
  const files = ['.', ...declared, ...(await Promise.all(inFolders)).flat()]
    .toSorted()
    .map(async (name) => {
      // Tolerate a missing file, because the database can delete a log segment at any time.
      const status = await lstat(path.join(stateDir, name)).catch(() => undefined);
      if (status === undefined) return [];
      const { size, mode, uid, gid, mtime } = status;
      return [{ name, size, mode: mode.toString(8), uid, gid, modified: mtime }];
    });
  return (await Promise.all(files)).flat();
}

async function describeCertificate(file: string): Promise<object> {
  const { fingerprint256, validFrom, validTo } = new X509Certificate(await readFile(file));
  return {
    fingerprint: fingerprint256.replaceAll(':', '').toLowerCase(),
    not_before: new Date(validFrom),
    not_after: new Date(validTo),
  };
}
