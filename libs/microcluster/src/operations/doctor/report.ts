/** What one member knows of itself and of the cluster, as it is asked for by the doctor. */
import { z } from 'zod';
import { goObject } from '../../protocol/go-object.js';
import {
  addressSchema,
  countSchema,
  extensionsSchema,
  flagSchema,
  textSchema,
  timeSchema,
} from '../../protocol/scalars.js';

/** Where a member answers it. Members in Go do not know the path and answer 404. */
export const REPORT_PATH = '/core/internal/report';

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
  /** Lower-case hex SHA-256; empty when the certificate cannot be read. */
  fingerprint: textSchema,
  not_before: timeSchema,
  not_after: timeSchema,
});

const exposedKeySchema = goObject({
  /** `server`, `cluster`, or an additional server's name. */
  name: textSchema,
  /** `file`, `table`, `removed` or `left`, see `Exposure`. */
  how: textSchema,
  /** The file, or the member. */
  detail: textSchema,
});

const databaseProcessSchema = goObject({
  /** For example `libdqlite 1.18.7 (pinned)`. */
  library: textSchema,
  data_loss_risks: z.array(textSchema),
  /** How long it has not responded; 0 while it does. */
  unresponsive_seconds: countSchema,
  /** How often it was restarted because it did not respond, and how long ago the last time. */
  stall_restarts: countSchema,
  seconds_since_stall_restart: countSchema,
});

/** One member's own view. */
export const memberReportSchema = goObject({
  name: textSchema,
  address: addressSchema,
  version: textSchema,
  /** The member's clock while it answered. */
  time: timeSchema,
  /** Whether the database is open, with the status text of protocol.md, "Database states". */
  database_open: flagSchema,
  database_status: textSchema,
  /** `dqlite`, `sqlite`, or empty while no engine is open. */
  engine: textSchema,
  /** Absent on the embedded engine, and in the reports of earlier releases. */
  database_process: databaseProcessSchema.optional(),
  schema_internal_version: countSchema,
  schema_external_version: countSchema,
  extensions: extensionsSchema,
  /** The trust store. */
  trusted: z.array(goObject({ name: textSchema, address: addressSchema, fingerprint: textSchema })),
  /** Address of the leader as this member's own node knows it; empty: none, or not known. */
  leader: addressSchema,
  /** The Raft configuration; empty when there was no leader to ask. */
  nodes: z.array(nodeSchema),
  certificates: z.array(certificateSchema),
  /** Keys in use that others may have. Earlier releases say nothing of them. */
  exposed_keys: z.array(exposedKeySchema).default([]),
  /** The file system of the state directory, bytes. */
  disk_free: countSchema,
  disk_total: countSchema,
});
export type MemberReport = z.output<typeof memberReportSchema>;
