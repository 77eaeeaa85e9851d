/** Decides whether a damaged member may ask for a new node now. Pure. */
import { sameAddress } from '../../protocol/address.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { ageOf, type Repair } from '../../state/repair-history.js';
import { describeFindings, leaderIn } from '../address-change/decide-attempt.js';
import { wait, type Finding, type Objection } from '../address-change/objections.js';

/** Each repair copies the whole database, and a disk that keeps losing data should not hold a vote. */
const MAX_REPAIRS_PER_DAY = 3;
const DAY_MS = 24 * 3_600_000;

export function limitObjection(repairs: readonly Repair[], now: Date): Objection | undefined {
  const recent = repairs.filter((it) => it.node !== undefined && ageOf(it, now) < DAY_MS);
  if (recent.length < MAX_REPAIRS_PER_DAY) return undefined;
  return wait(
    `it has needed ${recent.length} repairs within a day. Check its disk and memory, then delete ` +
      `${STATE_LAYOUT.repairs.name} in its state directory`,
  );
}

/** The leader that can replace the node. The damaged node is stopped, so the others have a quorum without it. */
export function chooseLeader(
  findings: readonly Finding[],
): { readonly kind: 'leader'; readonly address: string } | Objection {
  const leader = leaderIn(findings);
  const unsupported = findings.filter(({ kind }) => kind === 'unsupported');
  const isUnsupported =
    leader === undefined
      ? unsupported.length > 0 && !findings.some(({ kind }) => kind === 'report')
      : unsupported.some(({ address }) => sameAddress(address, leader));
  if (isUnsupported) {
    return wait(
      'a Go member cannot replace its database node. Transfer leadership to another member, ' +
        'or remove this member and join it again',
    );
  }
  if (leader !== undefined) return { kind: 'leader', address: leader };
  return wait(
    `the other members have no leader (${describeFindings(findings)}). Check the network, and start any that are ` +
      'stopped. If no quorum has intact files, read about the recovery in "microctl cluster edit --help"',
  );
}
