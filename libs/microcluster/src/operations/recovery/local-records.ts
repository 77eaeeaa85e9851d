/** Applies a recovery's new addresses to `daemon.yaml`, the trust store and, through a patch, the member table. */
import { stat } from 'node:fs/promises';
import path from 'node:path';
import { removeFileDurably, writeFileAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { moveJournal } from '../../cluster/address-change/move-journal.js';
import { readDaemonConfigFile, writeDaemonConfigFile } from '../../state/daemon-config.js';
import { readWithoutLossIfPresent } from '../../state/file-presence.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import {
  declarationsIn,
  fencedMembersFile,
  readLostMembers,
  writeLostMembers,
} from '../../state/lost-members.js';
import { isLost } from '../../state/trust/lost-member.js';
import {
  finishReplacement,
  readTrustFiles,
  writeTrustFile,
} from '../../state/trust/trust-files.js';
import { trustEntry } from '../../state/trust/trusted-member.js';
import type { RecoveredMember } from './member-records.js';
import type { LostMember } from './plan.js';

const PATCH_FILE = STATE_LAYOUT.patch.name;
/** The statements that a recovery writes. */
const MEMBER_UPDATES =
  /^UPDATE core_cluster_members SET (?:address|certificate) = '(?:[^']|'')*' WHERE (?:name|certificate) = '(?:[^']|'')*';\n/gm;

/** Updates this member's address in `daemon.yaml`, and keeps the other settings. It replaces any pending move. */
export async function writeLocalAddress(stateDir: string, self: RecoveredMember): Promise<void> {
  await moveJournal.end(stateDir);
  const file = path.join(stateDir, 'daemon.yaml');
  const config = (await readDaemonConfigFile(file)) ?? { name: self.name, servers: {} };
  await writeDaemonConfigFile(file, { ...config, address: self.address });
}

/**
 * Updates the members' addresses in the trust store, and replaces the certificates of lost members. Other entries stay.
 */
export async function writeTrustedMembers(
  stateDir: string,
  members: readonly RecoveredMember[],
  lost: readonly LostMember[] = [],
): Promise<void> {
  const directory = path.join(stateDir, 'truststore');
  await finishReplacement(directory);
  const { entries } = await readTrustFiles(directory);
  for (const entry of entries.values()) {
    const { name } = entry;
    const { address } = members.find((member) => member.name === name) ?? entry;
    const { certificate } = lost.find((member) => member.name === name) ?? entry;
    if (address === entry.address && certificate === entry.certificate) continue;
    await writeTrustFile(directory, trustEntry({ name, address, certificate }));
  }
}

/** Records the lost members while the trust store still has their certificates. Forgets those that have joined again. */
export async function recordLostMembers(
  stateDir: string,
  lost: readonly LostMember[] = [],
  declared: readonly string[] = [],
): Promise<void> {
  const { entries } = await readTrustFiles(path.join(stateDir, 'truststore'));
  const trusted = [...entries.values()].filter((entry) => !isLost(entry));
  const records = await readLostMembers(stateDir);
  const earlier = records.filter(({ name }) => !trusted.some((entry) => entry.name === name));
  const added = trusted.flatMap(({ name, address, certificate: previous, fingerprint }) => {
    const marker = lost.find((member) => member.name === name);
    return marker === undefined ? [] : [{ ...marker, address, previous, fingerprint }];
  });
  const declarations = [...declarationsIn(records), ...declared];
  await writeLostMembers(
    stateDir,
    [...earlier, ...added].map((record) => ({ ...record, declarations })),
  );
}

/** Lists the members that must show that they have loaded the archive. That is needed only if some members are lost. */
export async function fenceKeptMembers(
  stateDir: string,
  self: bigint,
  members: readonly RecoveredMember[],
): Promise<void> {
  const { entries } = await readTrustFiles(path.join(stateDir, 'truststore'));
  const others = [...entries.values()].filter(({ name }) =>
    members.some((member) => member.name === name && member.id !== self),
  );
  if (!others.some(isLost)) return;
  const kept = others.filter((entry) => !isLost(entry)).map(({ fingerprint }) => fingerprint);
  await fencedMembersFile.write(path.join(stateDir, 'database'), kept);
}

/**
 * Stops trusting the lost members of a loaded archive before the daemon starts, or their leader could overwrite the
 * loaded data. The patch matches certificates, because a member may have joined again under the same name.
 */
export async function distrustLostMembers(stateDir: string): Promise<void> {
  const lost = await readLostMembers(stateDir);
  await writeTrustedMembers(stateDir, [], lost);
  const statements = lost.map(
    ({ certificate, previous }) =>
      `UPDATE core_cluster_members SET certificate = ${quoted(certificate)} WHERE certificate = ${quoted(previous)};\n`,
  );
  await appendPatch(stateDir, statements.join(''));
}

/** Appends statements to `patch.global.sql` that update the member table at the next start. */
export async function patchMemberTable(
  stateDir: string,
  members: readonly RecoveredMember[],
  lost: readonly LostMember[] = [],
): Promise<void> {
  const set = (name: string, column: string, value: string) =>
    `UPDATE core_cluster_members SET ${column} = ${quoted(value)} WHERE name = ${quoted(name)};\n`;
  const patch = [
    ...members.map(({ name, address }) => set(name, 'address', address)),
    ...lost.map(({ name, certificate }) => set(name, 'certificate', certificate)),
  ].join('');
  await appendPatch(stateDir, patch);
}

async function appendPatch(stateDir: string, patch: string): Promise<void> {
  const file = path.join(stateDir, PATCH_FILE);
  const before = (await readWithoutLossIfPresent(file)) ?? '';
  if (before.endsWith(patch)) return;
  const separator = before === '' || before.endsWith('\n') ? '' : '\n';
  // Keep the mode of an operator's file, which may be private.
  const mode = before === '' ? STATE_LAYOUT.patch.mode : (await stat(file)).mode & 0o777;
  await writeFileAtomic(file, `${before}${separator}${patch}`, mode);
}

/**
 * Removes the statements of {@link patchMemberTable}, and keeps all others. A member that was edited and then loads the
 * archive of another member would otherwise apply its abandoned edit to the recovered cluster.
 */
export async function dropMemberTablePatch(stateDir: string): Promise<void> {
  const file = path.join(stateDir, PATCH_FILE);
  const before = (await readWithoutLossIfPresent(file)) ?? '';
  const rest = before.replaceAll(MEMBER_UPDATES, '');
  if (rest === before) return;
  if (rest === '') await removeFileDurably(file);
  else await writeFileAtomic(file, rest, (await stat(file)).mode & 0o777);
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}
