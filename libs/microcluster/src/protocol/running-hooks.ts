/** The cluster hooks that are running (protocol.md, "Status"). */
import { z } from 'zod';

/** Go members and earlier releases respond with 404. */
export const RUNNING_HOOKS_PATH = '/core/internal/running-hooks';

export const runningHooksSchema = z.array(z.object({ member: z.string(), hook: z.string() }));
export type RunningHook = z.output<typeof runningHooksSchema>[number];

/** A sentence about one member, without a final period. It is empty if no hook is running. */
export function describeHooks(hooks: readonly string[]): string {
  if (hooks.length === 0) return '';
  return `It is running the ${hooks.join(' and ')} ${hooks.length === 1 ? 'hook' : 'hooks'}`;
}
