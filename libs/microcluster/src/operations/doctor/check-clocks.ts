/** Compares the members' clocks. */
import {
  agreesWith,
  decideTime,
  shifted,
  type ClusterTime,
} from '../../cluster/clock/decide-time.js';
import { repairFor } from '../../errors/hints.js';
import type { ClockSkew, Facts, MemberFacts } from './facts.js';
import type { Finding } from './finding.js';

/** The tolerated clock skew. Heartbeats, join tokens and certificates all compare timestamps. */
const SKEW_WARNING_MS = 2_000;
const SKEW_CRITICAL_MS = 60_000;
const DAY_MS = 24 * 3_600_000;

export function checkClocks(facts: Facts): Finding[] {
  const now = facts.now.getTime();
  const time = clusterTimeOf(facts);
  if (!agreesWith({ earliest: now, latest: now }, time)) {
    const problem = `The clock of this machine is ${formatSkew(now - time.earliest)} the other members'`;
    const member = facts.self?.name ?? '';
    return [
      {
        severity: 'critical',
        check: 'clocks',
        member,
        problem,
        repair: repairFor('CLOCK_SKEW'),
        console: null,
      },
    ];
  }
  return facts.members.flatMap((member): Finding[] => {
    const certainMs = certainSkewMs(member);
    if (certainMs < SKEW_WARNING_MS) return [];
    return [
      {
        severity: certainMs < SKEW_CRITICAL_MS ? 'warning' : 'critical',
        check: 'clocks',
        member: member.name,
        problem: `The clock of ${member.name} is ${formatSkew(skewOf(member)?.skewMs ?? 0)} this machine's`,
        repair: repairFor('CLOCK_SKEW'),
        console: null,
      },
    ];
  });
}

/** The time on which most of the known clocks agree. */
export function clusterTimeOf({ now, self, members }: Facts): ClusterTime {
  const own = { earliest: now.getTime(), latest: now.getTime() };
  const others = members
    .filter(({ name }) => name !== self?.name)
    .flatMap((it) => skewOf(it) ?? []);
  return decideTime([own, ...others.map(({ skewMs }) => shifted(own, skewMs))]);
}

/** Whether the member's clock and the local one differ enough to explain a rejected certificate. */
export function hasWrongClock(member: MemberFacts): boolean {
  return certainSkewMs(member) >= SKEW_CRITICAL_MS;
}

function skewOf({ response, clock }: MemberFacts): ClockSkew | undefined {
  return response.kind === 'report' ? response : clock;
}

function certainSkewMs(member: MemberFacts): number {
  const { skewMs = 0, uncertaintyMs = 0 } = skewOf(member) ?? {};
  return Math.abs(skewMs) - uncertaintyMs;
}

function formatSkew(skewMs: number): string {
  const ms = Math.abs(skewMs);
  const amount =
    ms < 2 * DAY_MS ? `${(ms / 1_000).toFixed(1)} s` : `${Math.round(ms / DAY_MS)} days`;
  return `${amount} ${skewMs < 0 ? 'behind' : 'ahead of'}`;
}
