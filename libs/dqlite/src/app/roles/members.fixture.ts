/** Builds members for role decision tests from a compact notation, and applies decisions to them. */
import type { NodeRole } from '../../values.js';
import { LEAVING_WEIGHT, type MemberState } from './cluster-state.js';

const ROLES: Record<string, NodeRole> = { v: 'voter', s: 'stand-by', p: 'spare' };

/**
 * Parses members from words such as `v1`, `s2-`, `p3@7` and `v4*9`. A word has a role (`v` voter, `s` stand-by, `p`
 * spare) and an id. It may add `-` for offline, `@n` for the failure domain, and `*n` for the weight or `*!` for a node
 * that is about to stop.
 */
export function members(text: string): MemberState[] {
  return text.split(' ').map((word) => {
    const match = /^([vsp])(\d+)(-?)(?:@(\d+))?(?:\*(\d+|!))?$/.exec(word);
    if (match === null) throw new Error(`not a member: ${word}`);
    const [, letter = '', id = '', offline, domain, weight] = match;
    const role = ROLES[letter];
    if (role === undefined) throw new Error(`not a role: ${letter}`);
    return {
      id: BigInt(id),
      address: `10.0.0.${id}:9000`,
      role,
      online: offline !== '-',
      failureDomain: BigInt(domain ?? 0),
      weight: weight === '!' ? LEAVING_WEIGHT : BigInt(weight ?? 0),
    };
  });
}

/** Adds what the pinned engine reports. Spares lack the log, and other members have it, unless `logs` names their id. */
export function withLogs(
  before: readonly MemberState[],
  logs: Readonly<Record<string, MemberState['log']>> = {},
): MemberState[] {
  return before.map((member) => ({
    ...member,
    log: logs[String(member.id)] ?? (member.role === 'spare' ? 'missing' : 'current'),
  }));
}

/** The members after `id` was given `role`. */
export function assigned(
  before: readonly MemberState[],
  id: bigint,
  role: NodeRole,
): MemberState[] {
  return before.map((member) => (member.id === id ? { ...member, role } : member));
}

/** Formats a step, for example as `voter<-2,3`. */
export function stepText(
  step: { readonly role: NodeRole; readonly candidates: readonly MemberState[] } | undefined,
): string {
  if (step === undefined) return 'nothing';
  return `${step.role}<-${step.candidates.map(({ id }) => id).join(',')}`;
}
