/** The report in which a member describes its view of itself and the cluster to the doctor. */
import { z } from 'zod';
import { backupStatusSchema } from '../../protocol/backup-status.js';
import { goObject } from '../../protocol/go-object.js';
import { laggingNodeSchema } from '../../protocol/lagging-node.js';
import type { ConsoleAction } from '../../protocol/overview.js';
import { pendingRestoreSchema } from '../../protocol/restore.js';
import {
  addressSchema,
  countSchema,
  extensionsSchema,
  flagSchema,
  textSchema,
  timeSchema,
} from '../../protocol/scalars.js';
import { writeLoadSchema } from '../../protocol/write-load.js';
import { storedCauseSchema } from '../../state/repair-cause.js';
import { upgradeReportSchema } from '../../protocol/upgrade-report.js';

const nodeSchema = goObject({
  id: z.codec(z.union([z.int(), z.bigint()]), z.bigint(), {
    decode: (value) => BigInt(value),
    encode: (value) => value,
  }),
  address: addressSchema,
  /** `voter`, `stand-by` or `spare`. */
  role: textSchema,
});

const certificateSchema = goObject({
  /** `server` (the member's identity), `cluster`, or an additional server's name. */
  name: textSchema,
  /** The lower-case hex SHA-256; empty if the certificate cannot be read. */
  fingerprint: textSchema,
  not_before: timeSchema,
  not_after: timeSchema,
  /** Set for a generated certificate that this member would renew with one that does not expire. */
  renewable: z.boolean().optional(),
  /** Set for the certificate of a public server. */
  public: z.boolean().optional(),
});

const exposedKeySchema = goObject({
  /** `server`, `cluster`, or an additional server's name. */
  name: textSchema,
  /** `file`, `table`, `removed` or `left`, see `ExposedKeyRecord`. */
  how: textSchema,
  /** The file path or the member's name, depending on `how`. */
  detail: textSchema,
});

const databaseProcessSchema = goObject({
  /** For example `libdqlite 1.18.7 (pinned)`. */
  library: textSchema,
  /** Never read. Version 0.7 rejects a report without it. */
  data_loss_risks: z.array(textSchema).optional(),
  /** How long the process has been unresponsive; 0 while it responds. */
  unresponsive_seconds: countSchema,
  /** How long the leader has left the same committed entry unapplied. */
  not_applying_seconds: countSchema,
  /** The number of restarts after a stall, and the time since the last one. */
  stall_restarts: countSchema,
  seconds_since_stall_restart: countSchema,
  /** `unresponsive` or `not-applying`. Absent if there was no restart. */
  last_stall_cause: textSchema.optional(),
});

/** The summary of the finding that replaces the results of a check that has thrown or timed out. */
export const CHECK_FAILED = 'The check could not be completed';

/** Accepts any kind, because a newer member may know more of them. */
const actionSchema = z.object({
  kind: z.string() as z.ZodType<ConsoleAction['kind'], string>,
  target: z.string().optional(),
});

/** What a library's doctor check has found. */
export const reportedFindingSchema = z.object({
  check: z.string(),
  severity: z.enum(['critical', 'warning', 'info']),
  problem: z.string(),
  repair: z.string(),
  /** The problem without application data. See `CheckFinding`. */
  summary: z.string().optional(),
  scope: z.enum(['member', 'cluster']).default('member'),
  console: z
    .object({ advice: z.string().optional(), actions: z.array(actionSchema).readonly() })
    .nullish(),
  offline: z.array(z.string()).optional(),
});
export type ReportedFinding = z.output<typeof reportedFindingSchema>;

const adviceSchema = reportedFindingSchema.pick({ severity: true, problem: true, repair: true });

const failedCheckSchema = z.object({
  name: z.string(),
  reason: z.string(),
  /** Whether it is a `@ReadinessCheck()`, whose reason may contain application data. */
  custom: z.boolean(),
});
export type FailedCheck = z.output<typeof failedCheckSchema>;

/** One member's view. */
export const memberReportSchema = goObject({
  name: textSchema,
  address: addressSchema,
  /** Where the Core API listens, if that is not `address`. */
  listen_address: z.string().optional(),
  /** Why the machine no longer has its address, if it has lost it. */
  lost_address: z.string().optional(),
  /** The URL of the management server, if the member has one. */
  management_url: z.string().optional(),
  /** Absent if the member has none. */
  virtual_address: z
    .object({
      address: z.string(),
      /** The address that is set for the cluster. It differs if the machine has its own. */
      cluster_address: z.string().optional(),
      /** Whether one of the machine's interfaces has it now. */
      held: z.boolean(),
      keepalived_running: z.boolean(),
      /** False if the public servers listen only on other IPs. */
      served: z.boolean(),
    })
    .optional(),
  version: textSchema,
  /** The member's clock when it built the report. */
  time: timeSchema,
  /** The daemon's time zone, with its UTC offsets during `year`. Members of 0.7 omit it. */
  time_zone: z.object({ name: z.string(), year: z.number(), offsets: z.string() }).optional(),
  /** Whether the database is open, with the status text of protocol.md, "Database states". */
  database_open: flagSchema,
  database_status: textSchema,
  /** `dqlite`, `sqlite`, or empty while no engine is open. */
  engine: textSchema,
  /** Absent on the embedded engine. */
  database_process: databaseProcessSchema.optional(),
  /** Whether the database node has responded while the report was built. */
  node_responds: z.boolean(),
  /** Only a leader with the pinned engine has this field. */
  lagging: z.array(laggingNodeSchema).optional(),
  /** The failing checks of `readyz`. Absent if the database is closed or they took too long. */
  failed_checks: z.array(failedCheckSchema).optional(),
  /** Absent if the member has not used the write lock lately. */
  write_load: writeLoadSchema.optional(),
  /** What has held all of its connections for some seconds, such as `streams`. Absent if nothing has. */
  connections_held_by: z.array(z.string()).optional(),
  schema_internal_version: countSchema,
  schema_external_version: countSchema,
  extensions: extensionsSchema,
  /** Absent if the member cannot read the database. */
  upgrade: upgradeReportSchema.optional(),
  /** The trust store. */
  trusted: z.array(goObject({ name: textSchema, address: addressSchema, fingerprint: textSchema })),
  /** The leader's address according to this member's node; empty if there is no known leader. */
  leader: addressSchema,
  /** The Raft configuration; empty if no leader could provide it. */
  nodes: z.array(nodeSchema),
  /** This member's settings `voters`, `witness` and `failureDomain`. */
  placement: z.object({ voters: countSchema, witness: z.boolean(), failure_domain: z.string() }),
  /** The number of voters in force, and the settings that the nodes have stored. Absent while no engine is open. */
  layout: z
    .object({
      voters: countSchema,
      nodes: z
        .array(z.object({ address: z.string(), voters: countSchema, witness: z.boolean() }))
        .readonly(),
    })
    .optional(),
  certificates: z.array(certificateSchema),
  /** Why browsers may reject the certificates of its servers. */
  browser_problems: z.array(
    z.object({ server: z.string(), kind: z.string(), problem: z.string(), advice: z.string() }),
  ),
  /** Keys in use that may be compromised. */
  exposed_keys: z.array(exposedKeySchema),
  /** The free and total bytes of the state directory's file system, or of the database's if that has less free. */
  disk_free: countSchema,
  disk_total: countSchema,
  /** Present while the member rejects writes because its disk is full. */
  disk_full: z.boolean().optional(),
  /** Present while either of those file systems has too few free inodes. */
  disk_lacks_inodes: z.boolean().optional(),
  /** Present if either of them is tmpfs or ramfs, unless the data is declared disposable. */
  disk_is_tmpfs: z.boolean().optional(),
  /** The free space plus the database's files. Absent if the member does not limit the database. */
  disk_capacity: countSchema.optional(),
  /** Faults of the disk and of the database's files. Absent if there are none. */
  storage: z
    .object({
      /** Why the member cannot store entries. */
      failure: z.string().optional(),
      pending_repair: storedCauseSchema.extend({ obstacle: z.string().optional() }).optional(),
      /** What the last verification has found, if the member could not repair it. */
      unrepaired: z.string().optional(),
      last_repair: storedCauseSchema.extend({ seconds_ago: countSchema }).optional(),
    })
    .optional(),
  /** In bytes. Absent if it cannot be read. */
  memory: z
    .object({
      /** The resident memory of the daemon and its database process. */
      used: countSchema,
      /** What they can still allocate. Other processes use the rest of `total`. */
      available: countSchema,
      /** The cgroup's limit, or the machine's memory. */
      total: countSchema,
      /** The database size at which this member rejects new rows. Absent or 0 without a database process. */
      database_limit: countSchema.optional(),
    })
    .optional(),
  /** Why the memory of the database process cannot be read. */
  memory_error: textSchema.optional(),
  /** The last known size of the database in bytes. Absent while it is closed. */
  database_size: countSchema.optional(),
  /** The part of `database_size` that a compaction would release. Absent if the member's engine cannot compact. */
  database_free: countSchema.optional(),
  /** The size of a recent write that still does not fit on the leader's disk. Absent if there is none. */
  rejected_write_size: countSchema.optional(),
  /** The `disk_capacity` that the data needs. Absent if the leader's engine does not report it. */
  disk_needed: countSchema.optional(),
  /** Present while the member rejects inserts, because a majority of the voters has no more capacity than that. */
  disk_limit_reached: z.boolean().optional(),
  /** The names of the release's features. This field and the next two are absent if they would be empty. */
  features: z.array(textSchema).optional(),
  /** The members whose upgrade this member is waiting for. */
  waiting_for: z.array(textSchema).optional(),
  findings: z.array(reportedFindingSchema).optional(),
  /** Absent unless the application may still use data from before a restore. */
  pending_restore: pendingRestoreSchema.optional(),
  /** What the member waits for before it runs `SCHEMA_UPDATE`. With `overdue`, it waits without a timeout. */
  schema_update: z.object({ reason: z.string(), overdue: z.boolean() }).optional(),
  /** What formation waits for, and the problems that it has found. Absent if there are none. */
  formation: z.array(adviceSchema).optional(),
  /** The settings that have no effect. Absent if there are none. */
  settings: z.array(adviceSchema).optional(),
  /** How the release's entities differ from the database. Absent if they match. */
  entity_mismatches: z.array(adviceSchema.omit({ severity: true })).optional(),
  /** Machines that may still run as members. Only one that a recovery has declared lost has a `fingerprint`. */
  former_members: z
    .array(z.object({ name: z.string(), address: z.string(), fingerprint: z.string().optional() }))
    .optional(),
  /** The destinations of scheduled backups. Absent if the member has none. */
  backups: z.array(backupStatusSchema).optional(),
  /** How long ago this member first saw each current problem of the overview, by its ID. Absent if there are none. */
  problem_ages_ms: z.record(z.string(), countSchema).optional(),
  /** Which of the members in the request's `reach` parameter this member reaches. Absent without that parameter. */
  reached: z.array(textSchema).optional(),
  /** The members in the request's `links` parameter to which this member could not send an entry. */
  broken_links: z.array(textSchema).optional(),
});
export type MemberReport = z.output<typeof memberReportSchema>;
