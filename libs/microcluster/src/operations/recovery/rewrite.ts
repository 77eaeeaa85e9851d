/** The recovery steps on the member whose data the cluster keeps (protocol.md, "Recovery"). */
import { rm, rename } from 'node:fs/promises';
import path from 'node:path';
import { DqliteProcess, rewriteMembership } from '@microcluster/dqlite';
import {
  removeFileDurably,
  syncDirectory,
  writeFileAtomic,
} from '@microcluster/dqlite/internal/atomic-file';
import { discardDamage, NodeDirectory } from '@microcluster/dqlite/internal';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { STATE_LAYOUT } from '../../state/layout.js';
import { lostMarkFile } from '../../state/recovery-declaration.js';
import { packDatabase } from './archives.js';
import { declareLost } from './declare-lost.js';
import { formatMembers, nodeOf } from './member-records.js';
import {
  fenceKeptMembers,
  patchMemberTable,
  recordLostMembers,
  writeLocalAddress,
  writeTrustedMembers,
} from './local-records.js';
import { recoveryJournal, type RecoveryPlan, type RecoveryStep } from './plan.js';
import { recordArchiveDigest, RECOVERY_ARCHIVE } from './pending-archive.js';

/** The member list inside the archive. Its presence also shows that the Raft configuration was rewritten. */
const LIST_FILE = 'recovery.yaml';

/** The steps of a `rewrite`. The plan must already be durable. */
export function rewriteSteps(
  stateDir: string,
  { self, members, lost, discardsDamage = false }: RecoveryPlan,
): readonly RecoveryStep[] {
  const database = path.join(stateDir, 'database');
  const list = path.join(database, LIST_FILE);
  const tarball = path.join(stateDir, RECOVERY_ARCHIVE);
  const nodes = members.map(nodeOf);
  const discard = { name: 'discard the damaged data', run: async () => discardDamage(database) };
  return [
    ...(discardsDamage ? [discard] : []),
    {
      name: 'rewrite the Raft configuration',
      run: () =>
        rewriteMembership({ directory: database, host: new DqliteProcess(), members: nodes }),
    },
    {
      name: 'write the list of members',
      run: () => writeFileAtomic(list, formatMembers(members), 0o600),
    },
    {
      name: 'record the lost members',
      run: async () =>
        recordLostMembers(stateDir, lost, await declareLost(stateDir, { members, lost })),
    },
    {
      name: 'pack the data for the other members',
      async run() {
        const packed = path.join(stateDir, STATE_LAYOUT.newRecoveryArchive.name);
        await packDatabase(database, packed);
        // Record the digest before the archive gets its final name, so that this member never mistakes it for another
        // member's.
        await recordArchiveDigest(stateDir, packed);
        await rename(packed, tarball);
        await syncDirectory(stateDir);
        await removeFileDurably(list);
      },
    },
    {
      name: 'change the addresses in daemon.yaml',
      async run() {
        const local = members.find(({ id }) => id === self);
        if (local !== undefined) await writeLocalAddress(stateDir, local);
      },
    },
    {
      name: 'change the members in the trust store',
      run: () => writeTrustedMembers(stateDir, members, lost),
    },
    {
      name: 'write the member table patch for the next start',
      run: () => patchMemberTable(stateDir, members, lost),
    },
    { name: 'fence the other members', run: () => fenceKeptMembers(stateDir, self, members) },
    { name: 'let this member serve again', run: () => lostMarkFile.remove(database) },
    { name: 'remove the plan', run: () => recoveryJournal.end(stateDir) },
  ];
}

/** The node ID in the state directory's database; `undefined` if there is none. */
export async function readLocalNodeId(stateDir: string): Promise<bigint | undefined> {
  return (await new NodeDirectory(path.join(stateDir, 'database')).readInfo())?.id;
}

/** Removes temporary files that an earlier recovery may have left. */
export async function removeLeftovers(stateDir: string): Promise<void> {
  for (const name of [STATE_LAYOUT.newRecoveryArchive.name, path.join('database', LIST_FILE)]) {
    await rm(path.join(stateDir, name), { force: true }).catch((error: unknown) => {
      if (!isSystemError(error, 'ENOENT')) throw error;
    });
  }
}
