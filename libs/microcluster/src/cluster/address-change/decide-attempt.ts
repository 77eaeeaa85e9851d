/** The mover's decisions in one attempt. Pure. */
import type { NodeInfo } from '@microcluster/dqlite';
import { sameAddress } from '../../protocol/address.js';
import type { MoveCheck } from '../../protocol/member-move.js';
import {
  isTaken,
  lacksSupport,
  objectionOf,
  wait,
  type Finding,
  type Objection,
} from './objections.js';

/** The leader that the other members report. */
export function leaderIn(findings: readonly Finding[]): string | undefined {
  const leaders = findings.flatMap((it) => (it.kind === 'report' ? [it.report.leader] : []));
  return leaders.find((leader) => leader !== '');
}

export interface AttemptInput {
  readonly check: MoveCheck;
  /** One for each other member in the trust store. */
  readonly findings: readonly Finding[];
  /** The ID of the mover's node. */
  readonly self: bigint;
  /** The last configuration in the mover's Raft log. */
  readonly nodes: readonly NodeInfo[];
}

/** The mover rewrites its Raft configuration to `nodes`. */
export interface Rewrite {
  readonly kind: 'rewrite';
  readonly nodes: readonly NodeInfo[];
}

/** Decides an attempt in which no member reports a leader. */
export function decideAttempt({ check, findings, self, nodes }: AttemptInput): Rewrite | Objection {
  // This also stops the only voter of a configuration that a recovery has replaced.
  const distrusting = findings.find(({ kind }) => kind === 'distrusts');
  if (distrusting !== undefined) {
    return wait(
      `"${distrusting.name}" does not trust it. It may have been removed from the cluster`,
    );
  }
  const unsupported = findings.find(({ kind }) => kind === 'unsupported');
  const voters = nodes.filter(({ role }) => role === 'voter');
  if (voters.length !== 1 || voters[0]?.id !== self) {
    // A member that supports moves would have reported the leader.
    const hasReport = findings.some(({ kind }) => kind === 'report');
    return unsupported === undefined || hasReport
      ? noQuorum(check, findings)
      : lacksSupport(unsupported, 'cannot move a member');
  }
  if (unsupported !== undefined) {
    return lacksSupport(unsupported, 'would not find the leader at a new address');
  }
  const isThere = ({ address }: { readonly address: string }) => sameAddress(address, check.to);
  if (nodes.some((node) => node.id !== self && isThere(node))) {
    return isTaken(findings.find(isThere)?.name ?? check.to);
  }
  return (
    objectionOf(check, findings) ?? {
      kind: 'rewrite',
      nodes: nodes.map((node) => (node.id === self ? { ...node, address: check.to } : node)),
    }
  );
}

function noQuorum({ from }: MoveCheck, findings: readonly Finding[]): Objection {
  const untrusted = findings.find(({ kind }) => kind === 'untrusted');
  if (untrusted !== undefined) {
    return wait(
      `"${untrusted.name}" presents an unknown certificate. If this member has missed a rotation of the cluster ` +
        `certificate, start it once at ${from}, or remove it and join it again`,
    );
  }
  return wait(
    `the members that it reaches have no quorum without it (${describeFindings(findings)}). Check the network, start any that are stopped, or restart this member at ` +
      `${from}. If most members have new addresses, stop all and run "microctl cluster edit". Members with host ` +
      'names need no quorum when their IPs change',
  );
}

/** What each member has responded, when none has reported a leader. */
export function describeFindings(findings: readonly Finding[]): string {
  return findings.map((finding) => `"${finding.name}" ${stateOf(finding)}`).join(', ');
}

function stateOf(finding: Finding): string {
  if (finding.kind === 'report') return 'knows no leader';
  if (finding.kind === 'distrusts') return 'does not trust this member';
  if (finding.kind === 'untrusted') return 'presents an unknown certificate';
  return finding.kind === 'silent' ? 'does not respond' : 'does not support moves';
}
