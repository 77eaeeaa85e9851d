/** Decides from the members' probes whether a move may begin. Pure. */
import type { MoveCheck, MoveReport } from '../../protocol/member-move.js';

/** Why a move cannot proceed. After `wait` the mover retries, and after `reject` its start fails. */
export interface Objection {
  readonly kind: 'wait' | 'reject';
  readonly reason: string;
  /** Whether an upgrade of another member ends the rejection. */
  readonly needsUpgrade?: boolean;
}

/** How one member responded to a check. */
export type Finding = { readonly name: string; readonly address: string } & (
  | { readonly kind: 'report'; readonly report: MoveReport }
  /** A Go member. */
  | { readonly kind: 'unsupported' }
  /** It does not trust the caller. */
  | { readonly kind: 'distrusts' }
  /** The caller does not trust the server at its address. */
  | { readonly kind: 'untrusted' }
  | { readonly kind: 'silent' }
);

/** A member that has not sent a report has no objection. */
export function objectionOf(check: MoveCheck, findings: readonly Finding[]): Objection | undefined {
  const reports = findings.filter((finding) => finding.kind === 'report');
  if (reports.some(({ report }) => report.running)) return isCopy(check);
  const failed = reports.find(({ report }) => report.failure !== '');
  return failed && wait(`"${failed.name}" cannot reach it there: ${failed.report.failure}`);
}

export function isCopy({ from }: Pick<MoveCheck, 'from'>): Objection {
  return reject(
    `it is still running at ${from}, so this state directory is a copy. To add a member, empty the directory and ` +
      'join with another name. To replace the original, stop it first',
  );
}

export function isTaken(owner: string): Objection {
  return wait(
    `that address belongs to the member "${owner}". Start that member at its new address, remove it, or choose ` +
      'another address',
  );
}

export function lacksSupport({ name }: Pick<Finding, 'name'>, consequence: string): Objection {
  const reason = `"${name}" is a Go member, and ${consequence}. Upgrade it, or keep the old address`;
  return { ...reject(reason), needsUpgrade: true };
}

export function wait(reason: string): Objection {
  return { kind: 'wait', reason };
}

export function reject(reason: string): Objection {
  return { kind: 'reject', reason };
}
