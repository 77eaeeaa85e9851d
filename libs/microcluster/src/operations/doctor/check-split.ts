/** Reports that a recovery has split the cluster, because members that it declared lost were only cut off. */
import { formatList, microctl } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';

export function checkSplit(facts: Facts): Finding[] {
  const { otherSide = [] } = facts;
  if (otherSide.length === 0) return [];
  const names = formatList(otherSide.map(({ name }) => name));
  const cause = otherSide.some(({ isRecovered }) => isRecovered)
    ? `a recovery has declared this side lost, and a second cluster runs on ${names}`
    : `the old cluster still runs on ${names}, which a recovery has declared lost`;
  return [
    {
      severity: 'critical',
      check: 'split',
      member: '',
      problem: `The cluster is split: ${cause}. Each side can have writes that the other lacks`,
      repair:
        `Send clients to one side only, and back up each side on one of its members: ${microctl(facts, 'backup FILE')}. ` +
        'Choose the side to keep, and copy the missing rows into it. Only then stop the daemons of the other side, ' +
        'move their state directories aside, and replace those members',
    },
  ];
}

/** Whether a split explains the finding. Its repair would remove members before the operator has chosen a side. */
export function isExplainedBySplit({ otherSide = [] }: Facts, { check, member }: Finding): boolean {
  return otherSide.some(({ name }) => check === 'quorum' || name === member);
}
