/** The cluster hooks that are running (protocol.md, "Status"). */
import { z } from 'zod';

/** Go members respond with 404. */
export const RUNNING_HOOKS_PATH = '/core/internal/running-hooks';

export const runningHooksSchema = z.array(z.object({ member: z.string(), hook: z.string() }));
export type RunningHook = z.output<typeof runningHooksSchema>[number];
