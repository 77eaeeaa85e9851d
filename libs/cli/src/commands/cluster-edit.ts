/**
 * `microctl cluster edit`: recovers a cluster that has lost its quorum, using this member's data (protocol.md,
 * "Recovery").
 */
import type { DqliteMember, RecoveryOutcome } from '@microcluster/nest/client';
import { localAppOf } from '../connection.js';
import { describeError } from '../errors.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

const RISK = `Warning: this machine cannot tell a lost member from one behind a network fault. If the other members
still run, this command creates a second cluster. They accept writes until they reach this one, which lacks them.
To check, run the doctor on one of the other machines. If it reaches a quorum, repair the network instead.
`;

const MAY_LACK_WRITES = `Warning: this member may lack the last writes. A write does not wait for a stand-by, and never reaches
a spare or a stopped member. If the disk of a voter with newer data is intact, use that voter instead.

`;

const WARNING = `Run this command only if
 - a majority of the voters is permanently lost,
 - the daemons of all members are stopped, and
 - this member has the newest remaining data (compare "cluster list --local" on each member).

It writes the new member list into this member's database. The data of the other members will be replaced
with this member's data. A backup of the database is kept in the state directory.

`;

const COMMENT = `# Members of the cluster. You can change addresses, and switch a role between stand-by and spare.
# The voters must stay the same. For lost members, use --lost instead.
`;

const NO_LIST =
  'The standard input is empty; name the lost members with --lost, or pipe in an edited copy of the output of "cluster list --local --format yaml"';

/** The flags of the command. */
interface EditOptions {
  /** Skips the confirmation prompt. */
  readonly yes?: boolean;
  /** The names of permanently lost members. If set, the member list is not edited by hand. */
  readonly lost?: readonly string[];
  /** If set, the member list is not edited by hand either. */
  readonly discardDamagedData?: boolean;
}

/** Edits the member list in an editor or, without a terminal, reads it from standard input. */
export async function editCluster(settings: Settings, options: EditOptions): Promise<void> {
  try {
    const outcome = await recover(settings, options);
    if (outcome !== undefined) settings.terminal.out(describe(outcome));
  } catch (cause) {
    throw new Error(`cluster edit: ${describeError(cause)}`, { cause });
  }
}

async function recover(
  settings: Settings,
  { yes: isConfirmed = false, lost = [], discardDamagedData = false }: EditOptions,
): Promise<RecoveryOutcome | undefined> {
  const { terminal, signal } = settings;
  const loss = discardDamagedData ? await lossWarning(settings) : '';
  const lag = (await mayLackWrites(settings)) ? MAY_LACK_WRITES : '';
  const risk = loss + lag + RISK;
  // Require confirmation for a name on the command line, which may be a mistake. A list on standard input is deliberate.
  if (!terminal.isInteractive && !isConfirmed && (lost.length > 0 || discardDamagedData)) {
    terminal.err(risk);
    throw new Error(
      'Cannot prompt for confirmation without a terminal. Pass --yes to change the cluster',
    );
  }
  const app = await localAppOf(settings);
  const members = await app.getDqliteClusterMembers();
  const left = lost.length === 0 ? undefined : withoutVotes(members, lost);
  if (terminal.isInteractive) terminal.err(`${risk}\n`);
  if (terminal.isInteractive && !isConfirmed) {
    terminal.err(WARNING);
    const answer = await terminal.ask('Do you want to proceed? (yes/no): ', signal);
    if (answer.trim() !== 'yes') {
      terminal.err('Cluster edit aborted; no changes made\n');
      return undefined;
    }
  }
  const edited = left ?? (discardDamagedData ? members : await editedMembers(settings, members));
  // Scripts compare the whole output of a rejected edit, so they get the warning only after the checks.
  const onChecked = (): void => {
    if (!terminal.isInteractive) terminal.err(risk);
  };
  return withProgress(settings, 'Recovering the cluster', () =>
    app.recoverFromQuorumLoss(edited, { lost, discardDamagedData, signal, onChecked }),
  );
}

/** A list of two voters is outdated, because one of them has been demoted since. */
async function mayLackWrites(settings: Settings): Promise<boolean> {
  const app = await localAppOf(settings);
  // The recovery itself reports unreadable files.
  const self = await app.getLogPosition().catch(() => undefined);
  const members = await app.getDqliteClusterMembers();
  const voters = members.filter(({ role }) => role === 'voter');
  return self !== undefined && (voters.length === 2 || voters.every(({ id }) => id !== self.id));
}

async function lossWarning(settings: Settings): Promise<string> {
  const { describeDataLoss } = await import('@microcluster/nest/recovery');
  const loss = describeDataLoss((await localAppOf(settings)).stateDir);
  return `${loss ?? "This member's files are intact, so nothing is discarded."}\n\n`;
}

/** Makes the lost members spares and all others voters. Lost members stay in the list until they are removed. */
function withoutVotes(members: readonly DqliteMember[], lost: readonly string[]): DqliteMember[] {
  return members.map((member) => ({
    ...member,
    role: lost.includes(member.name) ? 'spare' : 'voter',
  }));
}

async function editedMembers(
  { terminal, signal }: Settings,
  members: readonly DqliteMember[],
): Promise<DqliteMember[]> {
  const { formatMembers, parseMembers } = await import('@microcluster/nest/recovery');
  if (!terminal.isInteractive) {
    const list = await terminal.readInput(signal);
    if (list.trim() === '') throw new Error(NO_LIST);
    return parseMembers(list, 'The standard input');
  }
  return parseMembers(await terminal.edit(COMMENT + formatMembers(members), signal), 'The text');
}

function describe({ tarball, backup }: RecoveryOutcome): string {
  return `Cluster changes applied; new database state saved to ${tarball}

*Before* starting any cluster member, copy ${tarball} to ${tarball} on all remaining cluster members.

The daemon loads this file at startup, and rejects it if its own data is newer.
The previous database of this member is in ${backup}
`;
}
