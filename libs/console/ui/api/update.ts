/** The status of updates. Only the page Updates polls it, and its data outlasts a restart of the serving member. */
import type { Rollout, UpdateStatus } from '@microcluster/nest/client';
import { request } from './client.js';
import { now } from './clock.js';
import { Resource } from './resource.js';

export const UPDATE_PATH = 'core/1.0/update';
const POLL_MS = 1_500;
/** The serving member waits several seconds for each member that does not respond. */
const TIMEOUT_MS = 30_000;
/** How long the shell's checks may still report the last restart after a rollout has ended. */
const SETTLE_MS = 10_000;

let endSeenAt = 0;

export const update: Resource<UpdateStatus> = new Resource(loadUpdate, { everyMs: POLL_MS });

export function isRunning(rollout: Rollout | null | undefined): boolean {
  return rollout?.ended_at === null;
}

/** Whether a rollout explains why the serving member does not respond, or has no database. */
export function isRestartExpected(): boolean {
  return isRunning(update.data?.rollout) || now.value - endSeenAt < SETTLE_MS;
}

/** @param id of the plan or the rollout that the user has seen */
export async function changeUpdate(action: 'start' | 'cancel', id: string): Promise<void> {
  update.set(await request('POST', `${UPDATE_PATH}/${action}`, { body: { id } }));
}

async function loadUpdate(signal: AbortSignal): Promise<UpdateStatus> {
  const status = await request<UpdateStatus>('GET', UPDATE_PATH, { signal, timeoutMs: TIMEOUT_MS });
  const [previous, completed] = [update.data, completedId(status)];
  if (isRunning(previous?.rollout) && !isRunning(status.rollout)) endSeenAt = Date.now();
  // Load the new release's console only now. A reload during a restart would end on the browser's error page.
  if (previous && completed !== undefined && completed !== completedId(previous)) location.reload();
  return status;
}

function completedId({ rollout }: UpdateStatus): string | undefined {
  return rollout?.state === 'completed' ? rollout.id : undefined;
}
