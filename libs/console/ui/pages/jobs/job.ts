/** A job of the queue, as the list and the details show it. */
import type { JobInfo } from '@microcluster/services/queue';
import type { Json } from '../../api/client.js';

export const JOB_STATES = ['delayed', 'waiting', 'active', 'completed', 'failed'] as const;

/** The length of a list of jobs. */
export const MAX_JOBS = 100;

/** A row of `microctl queue list NAME`. */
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
