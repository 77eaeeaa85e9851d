/** A job of the queue, as the list and the details show it. */

export const JOB_STATES = ['delayed', 'waiting', 'active', 'completed', 'failed'] as const;
export type JobState = (typeof JOB_STATES)[number];

/** The length of a list of jobs. */
export const MAX_JOBS = 100;

/** A row of `microctl queue list NAME`. */
export interface Job {
  readonly id: string;
  readonly state: JobState;
  readonly attempts: number;
  readonly priority: number;
  readonly member: string | null;
  readonly runAt: string;
  readonly error: string | null;
  readonly progress?: unknown;
  readonly canceled?: boolean;
}

/** IDs start with a timestamp, so their ends tell them apart. */
export function shortId({ id }: Job): string {
  return id.slice(-8);
}

export function shownState({ state, canceled }: Job): string {
  if (!canceled || state === 'completed') return state;
  return state === 'failed' ? 'canceled' : 'canceling';
}

/** A number gets no bar, because it can be a percentage, a fraction or a count. */
export function progressText({ progress = null }: Job): string | null {
  if (progress === null) return null;
  if (typeof progress !== 'object' || Array.isArray(progress)) return textOf(progress);
  return Object.entries(progress)
    .map(([key, value]) => `${key}: ${textOf(value)}`)
    .join(', ');
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
