/** What a member does in each round: it records its cluster, waits for the expected voters, and looks for problems. */
import { createHmac, randomUUID, type KeyObject } from 'node:crypto';
import type { ClusterIdentity, KnownMember } from '../../database/tables/formation-tables.js';
import { sameAddress } from '../../protocol/address.js';
import { shellWord } from '../../protocol/operator-input/typed-word.js';
import type { ParsedFormation } from '../../settings/formation-settings.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { CoreTables, Tables } from '../records/core-tables.js';
import { readRoster } from './admissions.js';
import { expectedSize, isSameName, type ClusterSize } from './decide-admission.js';
import type { FormationFinding } from './formation-status.js';
import type { LocalMachine } from './local-machine.js';

export interface MemberRoundDeps {
  readonly settings: ParsedFormation;
  readonly machine: LocalMachine;
  readonly identity: Pick<MemberIdentity, 'name'>;
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly runtime: Pick<MemberRuntime, 'opened'>;
}

/** The cluster as a member has found it. */
export interface ClusterView {
  readonly members: readonly string[];
  /** Present until the cluster has had its expected size for the first time. */
  readonly incomplete?: { readonly size: ClusterSize; readonly expected: ClusterSize };
  /** The removed members that had one of this member's secrets. */
  readonly secretHolders: readonly string[];
}

/**
 * Brings the formation tables and this machine's record up to date. It writes only if something has changed.
 *
 * @throws the database's error, for example if there is no leader
 */
export async function recordMembership(
  deps: MemberRoundDeps,
  signal: AbortSignal,
): Promise<ClusterView> {
  const { settings, machine, identity, coreTables } = deps;
  const secretIds = machine.secrets.map(secretIdOf);
  let found = await coreTables.read(readTables, { signal, consistency: 'leader' });
  const own = found.known.find(({ name }) => isSameName(name, identity.name));
  const isRecorded = secretIds.every((id) => own?.secretIds.includes(id));
  if (found.cluster === undefined || own === undefined || !isRecorded) {
    found = await coreTables.write((tables) => recordIn(tables, identity.name, secretIds), {
      idempotent: true,
    });
  }
  const { cluster, known, roster } = found;
  if (cluster === undefined) throw new Error('The table core_formation has no row');
  await remember(machine, cluster);
  const secretHolders = known
    .filter(({ name }) => roster.removed.includes(name))
    .filter((member) => member.secretIds.some((id) => secretIds.includes(id)))
    .map(({ name }) => name);
  const view = { members: roster.members, secretHolders };
  if (cluster.isFormed) return view;

  const size = await sizeOf(deps, roster.members, signal);
  const { voters } = await deps.runtime.opened.layout(signal);
  const expected = expectedSize(settings.founders.length, voters);
  if (size.members < expected.members || size.voters < expected.voters)
    return { ...view, incomplete: { size, expected } };
  await coreTables.write(({ formation }) => formation.markFormed(), { idempotent: true });
  await remember(machine, { ...cluster, isFormed: true });
  return view;
}

/** What the doctor reports about this member's secret file. */
export function findingsAboutSecret(
  { settings, machine }: Pick<MemberRoundDeps, 'settings' | 'machine'>,
  secretHolders: readonly string[],
): FormationFinding[] {
  const { secretFile } = machine;
  if ('fault' in secretFile) {
    const problem = 'No machine can join through this member';
    return [{ severity: 'warning', problem, repair: secretFile.fault }];
  }
  const findings: FormationFinding[] = [];
  if (secretFile.isWorldReadable) {
    findings.push({
      severity: 'info',
      problem: 'Every account of this machine can read the secret, and join the cluster with it',
      repair: `run: chmod o-r ${shellWord(settings.secretFile)}`,
    });
  }
  if (secretHolders.length > 0) {
    findings.push({
      severity: 'info',
      problem: `A removed member knows the secret, and could join under another name: ${secretHolders.join(', ')}`,
      repair:
        'unless you trust or have erased that machine, rotate the secret: add a line from "microctl secret generate" to the secret file on every machine, then delete the old line',
    });
  }
  return findings;
}

async function readTables(tables: Tables) {
  const cluster = await tables.formation.cluster();
  const known: readonly KnownMember[] = await tables.formation.members();
  return { cluster, known, roster: await readRoster(tables) };
}

/** Also records the members that joined before the tables existed, so that they too stay out after a removal. */
async function recordIn(tables: Tables, name: string, secretIds: readonly string[]) {
  const { formation } = tables;
  await formation.create(randomUUID());
  const { members } = await readRoster(tables);
  for (const member of new Set([name, ...members])) await formation.addMember(member);
  if (secretIds.length > 0) await formation.setSecretIds(name, secretIds);
  return readTables(tables);
}

function remember(machine: LocalMachine, { id, isFormed }: ClusterIdentity): Promise<void> {
  return machine.update((record) =>
    record.cluster === id && record.isFormed === isFormed
      ? record
      : { ...record, cluster: id, isFormed },
  );
}

/** A voter whose join is incomplete does not count, because it may still roll back. */
async function sizeOf(
  { coreTables, runtime }: MemberRoundDeps,
  joined: readonly string[],
  signal: AbortSignal,
): Promise<ClusterSize> {
  const rows = await coreTables.read(({ members }) => members.list(), { signal });
  const addresses = rows.filter(({ name }) => joined.includes(name)).map(({ address }) => address);
  const voters = (await runtime.opened.members(signal)).filter(
    (node) => node.role === 'voter' && addresses.some((it) => sameAddress(it, node.address)),
  );
  return { members: joined.length, voters: voters.length };
}

/** Identifies a secret without revealing it. */
function secretIdOf(secret: KeyObject): string {
  return createHmac('sha256', secret).update('microcluster secret id').digest('hex').slice(0, 16);
}
