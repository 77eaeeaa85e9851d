/** The wire format of the audit log (protocol.md, "Audit log"). */
import { z } from 'zod';

export const AUDIT_PATH = '/core/1.0/audit';

/** The list that the console shows, and its export. */
export const AUDIT_LIST_PATH = `${AUDIT_PATH}/entries`;

/** The most entries that one response contains. */
export const MAX_AUDIT_PAGE = 1_000;

export const auditEntrySchema = z.object({
  /** Unique in the cluster. IDs sort by `time`. */
  id: z.string(),
  /** When the request began, by the clock of `member`. */
  time: z.string(),
  /** The member that handled the request. */
  member: z.string(),
  actor: z.string(),
  /** How the actor was authenticated, such as `session`, `api-token`, `application` or `local`. */
  kind: z.string(),
  /** Where the request came from. */
  source: z.string().nullable(),
  action: z.string(),
  target: z.string().nullable(),
  /** `unknown`: the change is still running, was interrupted, or lost its connection to the leader. */
  outcome: z.enum(['succeeded', 'failed', 'denied', 'unknown']),
  detail: z.string().nullable(),
});
export type AuditEntry = z.output<typeof auditEntrySchema>;

/** Response of `GET /core/1.0/audit`. */
export const auditPageSchema = z.object({
  /** Newest first. */
  entries: z.array(auditEntrySchema),
  /** The value of `before` for the next page, or `null` if this is the last one. */
  next: z.string().nullable(),
  /** `false` if the database is unavailable. The page then has only this member's recent entries. */
  complete: z.boolean(),
});
export type AuditPage = z.output<typeof auditPageSchema>;

/** Response of `GET /core/1.0/audit/entries`. */
export const auditListSchema = z.object({
  rows: z.array(auditEntrySchema).readonly(),
  /** The number of entries that match the search and the filters. */
  total: z.number(),
  offset: z.number(),
  limit: z.number(),
  complete: auditPageSchema.shape.complete,
});
export type AuditList = z.output<typeof auditListSchema>;
