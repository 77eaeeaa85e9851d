/** Controls the daemons of `job-application.mjs`. */
import type { AddJobOptions } from '@microcluster/services/queue';
import { expect } from 'vitest';
import type { Daemon } from '../support/daemon.js';

export const LATER = 3_600_000;

/** Calls a method of `JobQueue` in the daemon. */
export async function call(member: Daemon, method: string, ...args: unknown[]): Promise<unknown> {
  const { status, error, metadata } = await member.request(
    'POST',
    '/core/control/commands/test/call',
    { args: [method, JSON.stringify(args)] },
  );
  if (status !== 200) throw new Error(error);
  return JSON.parse((metadata as { message: string }).message);
}

/** @returns the job's ID */
export async function add(
  member: Daemon,
  data: string,
  options: AddJobOptions = {},
): Promise<string> {
  return ((await call(member, 'add', 'work', data, options)) as { id: string }).id;
}

export async function untilJob(member: Daemon, id: string, expected: object): Promise<void> {
  await expect.poll(() => call(member, 'get', id)).toMatchObject(expected);
}

/** The first column of a query. */
export async function column(member: Daemon, query: string): Promise<unknown[]> {
  const { metadata } = await member.request('POST', '/core/internal/sql', { query });
  return (metadata as { Results: [{ rows: unknown[][] | null }] }).Results[0].rows?.flat() ?? [];
}

/** Each attempt, as `MEMBER DATA`. */
export const runsOf = (member: Daemon): Promise<unknown[]> =>
  column(member, 'SELECT run FROM runs ORDER BY run');
