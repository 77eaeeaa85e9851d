/** What a member tells the member that runs a compaction, a restore or an import (protocol.md, "Compaction"). */
import { z } from 'zod';

export const STORAGE_PATH = '/core/internal/storage';

/** What a member reports at {@link STORAGE_PATH}. Sizes are in bytes. */
export const memberStorageSchema = z.object({
  /** For example `libdqlite 1.18.7 (pinned)`. */
  engine: z.string(),
  /** Never read. Version 0.7 rejects a response without it. */
  can_compact: z.boolean().optional(),
  /** On the file system of the database, including the fallback files that the engine would delete for room. */
  disk_free: z.number(),
  /** With less free space, a member that is not the only voter stops its database process. */
  disk_minimum: z.number(),
  memory_available: z.number(),
  /** Never read. Without it, version 0.7 demands twice the memory for a restore or an import. */
  moves_pages: z.boolean().optional(),
  /** The member's files hold nothing from before this Raft index. Absent if it has no copy of the database. */
  oldest_index: z.number().optional(),
});
export type MemberStorage = z.output<typeof memberStorageSchema>;
