/** The signed statement with which a recovery declares members lost (protocol.md, "Recovery"). */
import { z } from 'zod';
import { SignedFormat } from './certificates/signed-claims.js';
import { STATE_LAYOUT } from './layout.js';
import { jsonFormat, StateFile } from './state-file.js';

const claimsSchema = z.object({
  /** Identifies the recovery. */
  id: z.string(),
  /** The fingerprint of the member on which the recovery ran. */
  signer: z.string(),
  /** The ID of the cluster key at that time. */
  clusterKey: z.string(),
  /** Node IDs. A machine that joins again gets a new one, even if it keeps its name, address and certificate. */
  kept: z.array(z.string()),
  lost: z.array(z.string()),
  /** The recovery that had stopped the signer. The operator has decided against it. */
  overrules: z.string().optional(),
});
export type Declaration = z.output<typeof claimsSchema>;

export const DECLARATION = new SignedFormat('', 'microcluster recovery v1', claimsSchema);

const markSchema = z.object({
  declaration: z.string(),
  /** The names of the other members that the recovery has kept. */
  otherSide: z.array(z.string()),
  /** Whether it has kept this member too, which has not loaded the archive. */
  isKept: z.boolean(),
});
export type LostMark = z.output<typeof markSchema>;

/** Keeps a member stopped. It is in the database directory, so loading a recovery archive removes it. */
export const lostMarkFile = new StateFile({
  entry: STATE_LAYOUT.lostMark,
  format: jsonFormat(markSchema),
  onCorrupt: {
    action: 'fail',
    reason:
      'it records that a recovery has declared this member lost, but is corrupt; delete it once this machine can ' +
      'reach the recovered cluster',
  },
});

/** What the operator can do on a member that has stopped. @param microctl formats a command line */
export function adviceFor(
  { otherSide, isKept }: LostMark,
  microctl = (command: string): string => `microctl ${command}`,
): string {
  if (isKept) {
    return `Stop this daemon, copy the recovery archive to recovery_db.tar.gz in its state directory, and run: ${microctl('cluster load')}`;
  }
  const lost = otherSide.length === 0 ? '' : ` --lost ${otherSide.join(',')}`;
  return (
    `Stop this daemon. To save the writes that only this side has, run: ${microctl('backup FILE')}. ` +
    'Then move the state directory aside, and join the recovered cluster. To keep this side instead, stop the daemons ' +
    `of both sides, and on this side's newest member, run: ${microctl(`cluster edit${lost}`)}`
  );
}
