/** Adds up the counts of jobs by stored name, and by name. Pure. */
import { storedStates, type JobState, type QueueSummary } from './job-info.js';
import { parseStoredName, type StoredName } from './stored-names.js';

/** The jobs of one stored name and one stored state. */
export interface CountRow {
  readonly storedName: string;
  readonly state: string;
  readonly count: number;
  readonly ageMs: number;
  readonly isOrphaned: 0 | 1;
}

/** The jobs of one stored name. */
export interface JobGroup extends QueueSummary, StoredName {
  readonly storedName: string;
  /** Whether they are bound to a member that was removed. */
  readonly isOrphaned: boolean;
}

/** @param paused these names get a group even if they have no jobs */
export function toGroups(counts: readonly CountRow[], paused: readonly string[]): JobGroup[] {
  const names = new Set([...paused, ...counts.map(({ storedName }) => storedName)]);
  return [...names].map((storedName) => {
    const rows = counts.filter((row) => row.storedName === storedName);
    const parsed = parseStoredName(storedName);
    return {
      ...parsed,
      storedName,
      isOrphaned: rows.some(({ isOrphaned }) => isOrphaned),
      paused: paused.includes(parsed.name),
      ...byState((state) =>
        sum(rows.map((row) => (storedStates(state).includes(row.state) ? row.count : 0))),
      ),
      longestWaitMs: Math.max(0, ...rows.map(({ ageMs }) => ageMs)),
    };
  });
}

/** @param known these names get a summary even if they have no group */
export function summarize(
  groups: readonly JobGroup[],
  known: readonly string[] = [],
): QueueSummary[] {
  const names = new Set([...known, ...groups.map(({ name }) => name)]);
  return [...names].toSorted().map((name) => {
    const own = groups.filter((group) => group.name === name);
    return {
      name,
      paused: own.some(({ paused }) => paused),
      ...byState((state) => sum(own.map((group) => group[state]))),
      longestWaitMs: Math.max(0, ...own.map(({ longestWaitMs }) => longestWaitMs)),
    };
  });
}

export function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0);
}

function byState(countOf: (state: JobState) => number): Record<JobState, number> {
  return {
    delayed: countOf('delayed'),
    waiting: countOf('waiting'),
    active: countOf('active'),
    completed: countOf('completed'),
    failed: countOf('failed'),
  };
}
