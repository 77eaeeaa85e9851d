/** Reports that a recovery has split the cluster, because members that it declared lost were only cut off. */
import { adviceFor } from '../../state/recovery-declaration.js';
import { inConsole } from './console-repair.js';
import { formatList, microctl } from './fact-queries.js';
import type { Facts, SplitMember } from './facts.js';
import type { Finding } from './finding.js';

export function checkSplit(facts: Facts): Finding[] {
  const { lostMark, otherSide = [] } = facts;
  if (lostMark !== undefined) {
    const where = formatList(lostMark.otherSide) || 'other members';
    return [
      {
        severity: 'critical',
        check: 'split',
        member: facts.self?.name ?? '',
        problem: `This member has stopped serving, because a recovery has continued the cluster on ${where} without it. It keeps its data`,
        repair: adviceFor(lostMark, (command) => microctl(facts, command)),
        console: null,
      },
    ];
  }
  const running = otherSide.filter(({ hasStopped }) => !hasStopped);
  if (running.length > 0) return [split(facts, running)];
  return otherSide.map(({ name }) => ({
    severity: 'warning',
    check: 'split',
    member: name,
    problem: `${name}, which a recovery has declared lost, has come back and stopped serving. It may have writes that this cluster lacks`,
    repair: `On ${name}, run: microctl doctor`,
    console: null,
  }));
}

function split(facts: Facts, otherSide: readonly SplitMember[]): Finding {
  const names = formatList(otherSide.map(({ name }) => name));
  const cause = otherSide.some(({ isRecovered }) => isRecovered)
    ? `a recovery has declared this side lost, and a second cluster runs on ${names}`
    : `the old cluster still runs on ${names}, which a recovery has declared lost`;
  const backUp = 'Send clients to one side only, and back up each side on one of its members';
  const choose =
    'Choose the side to keep, and copy the missing rows into it. Only then stop the daemons of the other side, ' +
    'move their state directories aside, and replace those members';
  return {
    severity: 'critical',
    check: 'split',
    member: '',
    problem: `The cluster is split: ${cause}. Each side can have writes that the other lacks`,
    repair: `${backUp}: ${microctl(facts, 'backup FILE')}. ${choose}`,
    console: inConsole('open-backups', `${backUp}. ${choose}`),
  };
}

/** Whether a split explains the finding. Its repair would remove members before the operator has chosen a side. */
export function isExplainedBySplit(facts: Facts, { check, member }: Finding): boolean {
  if (check === 'split') return false;
  // A stopped member cannot judge its former cluster, but a full disk would still prevent its backup.
  if (facts.lostMark !== undefined) return check !== 'disk';
  const running = facts.otherSide?.filter(({ hasStopped }) => !hasStopped) ?? [];
  return running.some(({ name }) => check === 'quorum' || name === member);
}
