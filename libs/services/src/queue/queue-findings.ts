/** The findings of the queue's doctor check. Pure. */
import type { CheckFinding, ConsoleRepair } from '@microcluster/nest';
import { describeFailure } from '../common/service-error.js';
import { shellWord } from '../common/validation.js';
import type { Attempt } from './attempt.js';
import type { QueueSummary } from './job-info.js';
import { sum, type JobGroup } from './queue-summaries.js';

/** The doctor reports jobs that have waited this long while none is running. */
const STALLED_MS = 60_000;

type Finding = Omit<CheckFinding, 'scope'>;

/**
 * @param groups the groups of this queue. Their `failed` excludes the canceled jobs.
 * @param offline the members that this member cannot reach
 */
export function diagnoseQueue(
  queue: QueueSummary,
  groups: readonly JobGroup[],
  offline: readonly string[],
): CheckFinding[] {
  const current = groups.filter(({ isOrphaned }) => !isOrphaned);
  const findings = [
    ...diagnoseFailed(queue.name, sum(current.map(({ failed }) => failed))),
    ...diagnoseOrphaned(
      queue.name,
      groups.filter(({ isOrphaned, failed }) => isOrphaned && failed > 0),
    ),
    ...(queue.paused
      ? [pausedFinding(queue)]
      : current.flatMap((group) => diagnoseWaiting(group, queue.active, offline))),
  ];
  return findings.map((finding) => ({ ...finding, scope: 'cluster' }));
}

/** @param advice the repair without the commands that the page replaces */
export function onQueuePage(name: string, advice?: string): ConsoleRepair {
  return { advice, actions: [{ kind: 'open-queue', target: name }] };
}

function diagnoseFailed(name: string, count: number): Finding[] {
  if (count === 0) return [];
  const word = shellWord(name);
  return [
    {
      severity: 'warning',
      problem: `The queue "${name}" has ${jobs(count)} that failed`,
      summary: `The queue "${name}" has failed jobs`,
      repair: `Read the errors with: microctl queue list ${word} --state failed; then run: microctl queue retry ${word}`,
      console: onQueuePage(name, 'Read the errors, and then retry the jobs'),
    },
  ];
}

function diagnoseOrphaned(name: string, groups: readonly JobGroup[]): Finding[] {
  if (groups.length === 0) return [];
  const word = shellWord(name);
  const members = [...new Set(groups.map(({ member }) => member))].join(', ');
  const summary = `The queue "${name}" has failed jobs of removed members`;
  return [
    {
      severity: 'warning',
      problem: `${summary}: ${jobs(sum(groups.map(({ failed }) => failed)))} of ${members}`,
      summary,
      repair: `These jobs cannot be retried. Retry any other failed jobs first; then run: microctl queue clear ${word} failed`,
      console: onQueuePage(
        name,
        'These jobs cannot be retried. Retry any other failed jobs first, and then delete all failed jobs',
      ),
    },
  ];
}

function pausedFinding({ name, waiting }: QueueSummary): Finding {
  return {
    severity: 'info',
    problem: `The queue "${name}" is paused, with ${jobs(waiting)} waiting`,
    summary: `The queue "${name}" is paused`,
    repair: `To resume it, run: microctl queue resume ${shellWord(name)}`,
    console: onQueuePage(name, 'Resume it when its jobs may run again'),
  };
}

/** @param active how many jobs of the queue are running. They may occupy the slots that the group waits for. */
function diagnoseWaiting(
  { name, member, waiting, longestWaitMs }: JobGroup,
  active: number,
  offline: readonly string[],
): Finding[] {
  if (member !== undefined && waiting > 0 && offline.includes(member)) {
    return [
      {
        severity: 'warning',
        problem: `The queue "${name}" has ${jobs(waiting)} waiting for ${member}, which is offline`,
        summary: `The queue "${name}" has jobs waiting for ${member}, which is offline`,
        repair: `Start ${member}. If you remove it from the cluster instead, its jobs fail`,
        console: onQueuePage(name),
      },
    ];
  }
  if (active > 0 || longestWaitMs <= STALLED_MS) return [];
  if (member === undefined) {
    return [
      {
        severity: 'warning',
        problem: `No member is processing the queue "${name}", which has ${jobs(waiting)} waiting`,
        summary: `No member is processing the queue "${name}"`,
        repair: `Start a member with a handler for it, or run: microctl queue clear ${shellWord(name)} waiting`,
        console: onQueuePage(
          name,
          'Start a member with a handler for it, or delete the waiting jobs',
        ),
      },
    ];
  }
  const summary = `${member} is not processing the queue "${name}"`;
  return [
    {
      severity: 'warning',
      problem: `${summary}, which has ${jobs(waiting)} waiting for that member`,
      summary,
      repair: `Check that ${member} is online, is not a witness, and has a handler for the queue`,
      console: onQueuePage(name),
    },
  ];
}

/** @param unresponsive attempts of one name */
export function diagnoseHandlers([first, ...others]: readonly Attempt[]): CheckFinding[] {
  if (first === undefined) return [];
  const summary = `A handler of the queue "${first.job.name}" has not returned after its signal aborted`;
  const more = others.length > 0 ? ` and ${others.length} more` : '';
  return [
    {
      severity: 'warning',
      summary,
      problem: `${summary}, and counts toward the concurrency limits: job ${first.job.id} (${describeFailure(first.signal.reason)})${more}`,
      repair:
        'Restart this member to end the handler. Make the handler return when job.signal aborts',
      console: null,
    },
  ];
}

export function jobs(count: number): string {
  return `${count} ${count === 1 ? 'job' : 'jobs'}`;
}
