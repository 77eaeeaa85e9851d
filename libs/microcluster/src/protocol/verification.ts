/** The messages between the members in a verification (protocol.md, "Verification"). */
import { z } from 'zod';
import { memberVerdictSchema } from './schemas.js';

export const MARKER_PATH = '/core/internal/verification/marker';
export const CHECK_PATH = '/core/internal/verification/check';
export const VERDICT_PATH = '/core/internal/verification/verdict';

/** Eight random bytes in hex, which identify the verification and its log entry. */
export const markerSchema = z.object({ marker: z.string().regex(/^[0-9a-f]{16}$/) });

/** A spare receives no entries, so it checks only the files that it still has. */
export const checkRequestSchema = markerSchema.extend({ is_spare: z.boolean() });
export type CheckRequest = z.output<typeof checkRequestSchema>;

export const copyCheckSchema = z.object({
  /** The hash of the member's data after the entry `index`. */
  hash: z.object({ index: z.number(), value: z.string() }).optional(),
  /** Why the check is incomplete, if it is. */
  failure: z.string().optional(),
  /** The first damaged file, and whether the member has replaced all of them. */
  damage: z.object({ description: z.string(), is_replaced: z.boolean() }).optional(),
});
export type CopyCheck = z.output<typeof copyCheckSchema>;

export const verdictRequestSchema = memberVerdictSchema.extend(markerSchema.shape);
export type VerdictRequest = z.output<typeof verdictRequestSchema>;
