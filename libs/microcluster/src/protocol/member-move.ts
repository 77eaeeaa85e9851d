/** The messages with which a member changes its address (protocol.md, "Moves"). */
import { z } from 'zod';
import { addressSchema, flagSchema, textSchema } from './scalars.js';

export const MOVE_CHECK_PATH = '/core/internal/move/check';
export const MOVE_PATH = '/core/internal/move';
export const MOVE_ANNOUNCEMENT_PATH = '/core/internal/move/announcement';

/** A node ID is a decimal string, because it can exceed 2^53. */
export const nodeIdSchema = z.codec(
  z.string().regex(/^\d{1,20}$/),
  z
    .bigint()
    .min(2n)
    .max(2n ** 64n - 1n),
  { decode: (text) => BigInt(text), encode: (id) => String(id) },
);

const address = addressSchema.refine((text) => text !== '', { error: 'must not be empty' });

export const nodesSchema = z.array(
  z.object({ id: nodeIdSchema, address, role: z.enum(['voter', 'stand-by', 'spare']) }),
);

/** Asks a member to probe both addresses of the member `name`. */
export const moveCheckSchema = z.object({ name: z.string(), from: address, to: address });
export type MoveCheck = z.output<typeof moveCheckSchema>;

export const moveReportSchema = z.object({
  /** The leader's address, or `''` if the responding member knows none. */
  leader: addressSchema,
  /** Why the member was not found at `to`, or `''` if it was. */
  failure: textSchema,
  /** Whether the member is also running at `from`. */
  running: flagSchema,
});
export type MoveReport = z.output<typeof moveReportSchema>;

/** Asks the leader to move the caller. */
export const moveRequestSchema = z.object({
  address,
  /** The ID of the caller's new node. */
  node: nodeIdSchema,
  /** The ID of its current node, and the IDs that it has requested for other addresses. */
  replaces: z.array(nodeIdSchema).min(1),
});
export type MoveRequest = z.output<typeof moveRequestSchema>;

export const moveReplySchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('moved'), nodes: nodesSchema }),
  /** The caller should repeat its request later. */
  z.object({ kind: z.literal('wait'), reason: z.string() }),
  z.object({ kind: z.literal('reject'), reason: z.string() }),
  /** The caller has no row in the member table. */
  z.object({ kind: z.literal('removed') }),
]);
export type MoveReply = z.output<typeof moveReplySchema>;

/** The address at which the caller now runs. */
export const moveAnnouncementSchema = z.object({ address });
