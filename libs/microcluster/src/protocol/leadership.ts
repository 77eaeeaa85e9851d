/** The messages with which leadership follows the virtual address (protocol.md, "Leadership transfer"). */
import { z } from 'zod';

export const LEADERSHIP_PATH = '/core/internal/leadership';

export const leadershipStatusSchema = z.object({
  holds_virtual_address: z.boolean(),
  /** Whether a long query or transaction is running, which a transfer would abort. */
  is_busy: z.boolean(),
});
export type LeadershipStatus = z.output<typeof leadershipStatusSchema>;

export const leadershipRequestSchema = z.object({ action: z.enum(['pause', 'resume', 'pin']) });
export type LeadershipAction = z.output<typeof leadershipRequestSchema>['action'];
