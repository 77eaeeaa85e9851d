/** The schemas of the cluster events that `GET /core/1.0/events` streams. */
import { z } from 'zod';
import { timeSchema } from './scalars.js';

const nullableText = z.string().nullable();

const schemaVersions = z.object({
  /** The version of the framework's schema. */
  internal: z.number(),
  /** The number of application migrations. */
  external: z.number(),
});

const common = {
  /** The event's ID on the member that reported it. Send it as `Last-Event-ID` to resume after this event. */
  id: z.string(),
  /** When the reporting member observed the event. */
  time: timeSchema,
  /** Name of the member that the event is about. */
  member: z.string(),
};

/** A member has joined: it serves requests and takes part in replication. */
const memberJoined = z.object({
  type: z.literal('member-joined'),
  ...common,
  /** `ip:port` */
  address: z.string(),
  /** `voter`, `stand-by` or `spare`; empty when it is not known yet. */
  role: z.string(),
});

/** A member was removed from the cluster. */
const memberLeft = z.object({
  type: z.literal('member-left'),
  ...common,
  address: z.string(),
  /** The member's last role. */
  role: z.string(),
});

/** A member has a new address. */
const addressChanged = z.object({
  type: z.literal('address-changed'),
  ...common,
  from: z.string(),
  to: z.string(),
});

/** A member's Raft role has changed. */
const roleChanged = z.object({
  type: z.literal('role-changed'),
  ...common,
  from: z.string(),
  to: z.string(),
});

/** The leader has changed. `member` is the new leader, or the previous one if there is no leader now. */
const leaderChanged = z.object({
  type: z.literal('leader-changed'),
  ...common,
  from: nullableText,
  to: nullableText,
});

/** A member has missed two rounds of the leader's heartbeats. */
const memberOffline = z.object({
  type: z.literal('member-offline'),
  ...common,
  /** When the member last responded, by the leader's clock. */
  last_heartbeat: timeSchema,
});

/** An offline member responds to heartbeats again. */
const memberOnline = z.object({
  type: z.literal('member-online'),
  ...common,
  last_heartbeat: timeSchema,
});

/** A member has started with a newer schema. */
const schemaUpgraded = z.object({
  type: z.literal('schema-upgraded'),
  ...common,
  from: schemaVersions,
  to: schemaVersions,
});

/** A member presents a new certificate. */
const certificateUpdated = z.object({
  type: z.literal('certificate-updated'),
  ...common,
  /** `cluster`, `server`, or the name of an additional server. */
  certificate: z.string(),
  /** Lower-case hex SHA-256; `null` when there was none. */
  from: nullableText,
  to: z.string(),
});

/** One sentence for the operator. */
const message = z.string().max(2_000);

/** A member has repaired or replaced its copy of the database. */
const databaseRepaired = z.object({
  type: z.literal('database-repaired'),
  ...common,
  message,
  /** What was wrong with the copy. */
  damage: z.string(),
  /** Whether the member has fetched a new copy from the leader. */
  new_copy: z.boolean(),
});

/** Scheduled backups have begun to fail on a member. Its retries cause no further event. */
const backupFailed = z.object({
  type: z.literal('backup-failed'),
  ...common,
  message,
  /** `automatic`, `directory` or `s3` */
  destination: z.string(),
});

/** A member's scheduled backups work again. */
const backupRecovered = backupFailed.extend({ type: z.literal('backup-recovered') });

const WITHOUT_COMMON = { id: true, time: true, member: true } as const;

/** The contents of an event that the framework on one member announces to the others. */
export const announcementSchema = z.discriminatedUnion('type', [
  databaseRepaired.omit(WITHOUT_COMMON),
  backupFailed.omit(WITHOUT_COMMON),
  backupRecovered.omit(WITHOUT_COMMON),
]);

/** A library has published an event. `member` is the member on which that happened. */
export const featureEventSchema = z.object({
  type: z.literal('feature'),
  ...common,
  /** The library, such as `queue`. */
  feature: z.string().min(1).max(64),
  /** What happened, such as `job-failed`. */
  name: z.string().min(1).max(64),
  message,
  /** Details for programs. */
  data: z.record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.null()])),
});

/** One event. A later release can add types. */
export const clusterEventSchema = z.discriminatedUnion('type', [
  memberJoined,
  memberLeft,
  addressChanged,
  roleChanged,
  leaderChanged,
  memberOffline,
  memberOnline,
  schemaUpgraded,
  certificateUpdated,
  databaseRepaired,
  backupFailed,
  backupRecovered,
  featureEventSchema,
]);

/** A cluster event. */
export type ClusterEvent = z.output<typeof clusterEventSchema>;

/** The event types. */
export type ClusterEventType = ClusterEvent['type'];

/** The event with the given type. */
export type ClusterEventOf<Type extends ClusterEventType> = Extract<ClusterEvent, { type: Type }>;

/** The first message of a stream that could not resume at the requested event. Events may have been missed. */
export const eventGapSchema = z.object({
  type: z.literal('gap'),
  time: timeSchema,
  /** The ID of the event after which the stream was to resume. */
  after: z.string(),
});
export type EventGap = z.output<typeof eventGapSchema>;

/** A message in an event stream. */
export const streamedEventSchema = z.discriminatedUnion('type', [
  ...clusterEventSchema.options,
  eventGapSchema,
]);
export type StreamedEvent = ClusterEvent | EventGap;

/** Whether this release knows the event's type. */
export function isKnownEvent(value: unknown): boolean {
  const type: unknown = Object(value)['type'];
  return streamedEventSchema.options.some((option) => option.shape.type.value === type);
}
