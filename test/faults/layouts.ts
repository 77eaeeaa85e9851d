/** The arrangements of voters, witnesses and sites that a run can test. */

export interface Layout {
  /** Daemons that form the cluster. */
  readonly members: number;
  /** The setting of every daemon. Default: 3. */
  readonly voters?: number;
  /** The host of the witness. It cannot be the first, which bootstraps the cluster and pauses the schedule. */
  readonly witness?: number;
  /** The link between the witness and all other hosts, for the whole run. Needs network namespaces. */
  readonly witnessLink?: { readonly bitsPerSecond: number; readonly roundTripMs: number };
  /** Added to the pause of each client that writes, so that the entries fit through that link on any machine. */
  readonly writerPauseMs?: number;
  /** Divides the writes that need no client, for the same reason: scheduled jobs, and the reconciler's retries. */
  readonly backgroundSlowdown?: number;
  /** The failure domain of each host. The spares repeat the list, so that they add no site. */
  readonly domains?: readonly number[];
  /** The faults of `nemesis/faults/minority.ts` that this layout must survive. A seeded run begins with each of them. */
  readonly survives?: readonly string[];
}

const WITH_WITNESS = [
  'partition-leader-site',
  'partition-other-site',
  'partition-witness',
  'partition-leader-witness',
  'elect-witness',
  'crash-minority',
];

export const LAYOUTS: Readonly<Record<string, Layout>> = {
  'five-voters': { members: 5, voters: 5, survives: ['crash-minority', 'partition-minority'] },
  witness: { members: 3, witness: 2, survives: WITH_WITNESS },
  'two-sites': {
    members: 5,
    voters: 5,
    witness: 4,
    domains: [1, 1, 2, 2, 3],
    survives: [...WITH_WITNESS, 'partition-machines'],
  },
  'slow-witness': {
    members: 3,
    witness: 2,
    witnessLink: { bitsPerSecond: 4_000_000, roundTripMs: 50 },
    writerPauseMs: 6_000,
    backgroundSlowdown: 10,
    survives: WITH_WITNESS,
  },
};

/** The largest odd number that the setting and the number of members allow. */
export function votersOf({ members, voters = 3 }: Layout): number {
  return Math.min(voters, members % 2 === 1 ? members : members - 1);
}

export function quorumOf(layout: Layout): number {
  return (votersOf(layout) + 1) / 2;
}
