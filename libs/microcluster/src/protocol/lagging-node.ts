/** What a leader tells the other members about a node that lags. */
import { z } from 'zod';

const MIB = 2 ** 20;

/** A node that does not store the leader's new entries in time. */
export const laggingNodeSchema = z.object({
  address: z.string(),
  role: z.string(),
  lag_ms: z.number(),
  missing_bytes: z.number(),
  loading_snapshot: z.boolean(),
});
export type LaggingNode = z.output<typeof laggingNodeSchema>;

/** The rest of a sentence about the member, for example `is 12 s behind, with 3.5 MiB left`. */
export function describeLag(lag: LaggingNode): string {
  const { missing_bytes: bytes } = lag;
  const size = bytes < MIB ? `${Math.ceil(bytes / 1_024)} KiB` : `${(bytes / MIB).toFixed(1)} MiB`;
  const state = lag.loading_snapshot
    ? 'is loading a snapshot'
    : `is ${Math.ceil(lag.lag_ms / 1_000)} s behind`;
  return bytes > 0 ? `${state}, with ${size} left` : state;
}
