/** A job of the queue, as the list and the details show it. */
import type { JobInfo, QueueSummary } from '@microcluster/services/queue';
import type { Json } from '../../api/client.js';

export const QUEUE_PATH = 'core/features/queue';

export const JOB_STATES = [
  'delayed',
  'waiting',
  'active',
  'completed',
  'failed',
  'canceled',
] as const;
export type JobState = (typeof JOB_STATES)[number];

/** Its count of failed jobs leaves out the canceled ones. */
export type Queue = QueueSummary & { readonly canceled: number };

/** A row of the list of jobs. */
export type Job = Json<
  Pick<
    JobInfo,
    | 'id'
    | 'state'
    | 'attempts'
    | 'priority'
    | 'member'
    | 'bound'
    | 'runAt'
    | 'error'
    | 'progress'
    | 'canceled'
  >
>;

/** IDs start with a timestamp, so their ends tell them apart. */
export function shortId({ id }: Job): string {
  return id.slice(-8);
}

export function shownState({ state, canceled }: Job): string {
  if (!canceled || state === 'completed') return state;
  return state === 'failed' ? 'canceled' : 'canceling';
}

export function memberText({ member, bound }: Job): string | null {
  return bound ? `Only ${member}` : member;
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
