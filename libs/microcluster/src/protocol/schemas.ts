/** The objects of the Core API: one Zod schema each, its keys in wire order, and its static type (protocol.md, "Data types"). */
import { z } from 'zod';
import { goObject } from './go-object.js';
import {
  addressSchema,
  certificateSchema,
  certificatesSchema,
  countSchema,
  durationSchema,
  extensionsSchema,
  failureDomainSchema,
  flagSchema,
  listenAddressSchema,
  privateKeySchema,
  textSchema,
  timeSchema,
} from './scalars.js';
import { zeroTime } from './time.js';

const memberLocalShape = {
  name: textSchema,
  address: addressSchema,
  /** PEM of the member certificate. */
  certificate: certificateSchema,
};

/** The identity of a member, as a trust store keeps it. */
export const clusterMemberLocalSchema = goObject(memberLocalShape);
export type ClusterMemberLocal = z.output<typeof clusterMemberLocalSchema>;

/** A row of the member table. With `secret`, it is a join request. */
export const clusterMemberSchema = goObject({
  ...memberLocalShape,
  /** `PENDING`, `voter`, `stand-by`, `spare`, or the empty string. */
  role: textSchema,
  schema_internal_version: countSchema,
  schema_external_version: countSchema,
  last_heartbeat: timeSchema.default(zeroTime),
  /** `ONLINE`, `UNREACHABLE`, `UPGRADING`, `NEEDS UPGRADE`, `UPGRADE FAILED`. */
  status: textSchema,
  extensions: extensionsSchema,
  /** The secret of the join token in a join request. Empty in every response. */
  secret: textSchema,
  /** In the member list, `true` for a witness. Absent for other members. */
  witness: z.boolean({ error: 'must be true or false' }).optional(),
  /** In a join request, whether the joining member can use host names as addresses. Go members cannot. */
  host_names: z.boolean({ error: 'must be true or false' }).optional(),
  /** In a join request, whether the joining member holds back its application while the cluster awaits a restore. */
  can_await_restore: z.boolean({ error: 'must be true or false' }).optional(),
  /** In a join request, what the joining member can serve without. Absent unless it supports online upgrades. */
  compatibility: z
    .object({ required_schema: countSchema, optional_extensions: extensionsSchema })
    .optional(),
});
export type ClusterMember = z.output<typeof clusterMemberSchema>;

/** Response of `GET /core/1.0/cluster`. Go writes an empty list as null. */
export const clusterMembersSchema = z.array(clusterMemberSchema).nullable();

/** A skipped step of a removal, with the reason. */
export const skippedStepSchema = goObject({ step: textSchema, reason: textSchema });
export type SkippedStep = z.output<typeof skippedStepSchema>;

/** Response of `DELETE /core/1.0/cluster/{name}`. It lists the skipped steps, and is empty from a Go member. */
export const removalReplySchema = goObject({
  skipped: z.array(skippedStepSchema).optional(),
  /** The link to the machine's setup page, if the caller has asked for it with `setup_link=1`. */
  setup_link: z.string().optional(),
});
export type RemovalReply = z.output<typeof removalReplySchema>;

export const memberVerdictSchema = z.object({
  name: z.string(),
  /**
   * - `ok`: its files are intact, and its data equals that of a majority of the voters.
   * - `repaired`: it has replaced a damaged file.
   * - `repairing`: it is fetching a new copy from the leader.
   * - `failed`: it has damage or a difference that it cannot repair.
   * - `unchecked`: its data was not compared.
   */
  status: z.enum(['ok', 'repaired', 'repairing', 'failed', 'unchecked']),
  detail: z.string(),
});

/** Reply to `POST /core/1.0/database/verify`. */
export const verificationReplySchema = z.object({ members: z.array(memberVerdictSchema) });
export type VerificationReply = z.output<typeof verificationReplySchema>;

/** Reply to `POST /core/1.0/database/compact`. Sizes are in bytes. */
export const compactionReplySchema = z.object({
  size_before: z.number(),
  size_after: z.number(),
  /** The members that have not released the space yet, usually because they are offline. They do so by themselves. */
  pending: z.array(z.string()),
});
export type CompactionReply = z.output<typeof compactionReplySchema>;

/** Body of `POST /core/1.0/leader`. It is strict, because a misspelled field would transfer to any voter. */
export const leaderRequestSchema = z.strictObject({ member: z.string().nullish() });

/** Its response: the name of the new leader. */
export const leaderReplySchema = z.object({ leader: z.string() });
export type LeaderReply = z.output<typeof leaderReplySchema>;

/** Response of `GET /core/1.0`. */
export const serverSchema = goObject({
  name: textSchema,
  address: addressSchema,
  version: textSchema,
  ready: flagSchema,
  extensions: z.union([extensionsSchema, z.null()]),
});
export type Server = z.output<typeof serverSchema>;

/** Body of `POST /core/control`. */
export const controlSchema = goObject({
  bootstrap: flagSchema,
  /**
   * Bootstraps a cluster that awaits a restore. Leave `bootstrap` false, so that a daemon which does not know this field
   * rejects the request.
   */
  rebuild: z.boolean({ error: 'must be true or false' }).optional(),
  config: z.record(z.string(), z.string(), { error: 'must map strings to strings' }).default({}),
  join_token: textSchema,
  address: addressSchema,
  name: textSchema,
});
export type Control = z.output<typeof controlSchema>;

/**
 * Body of `POST /core/control/tokens`. With `expire_after` 0, the token never expires. With `any_name`, which Go
 * members do not support, the joining member can have a different name than the token.
 */
export const tokenRequestSchema = goObject({
  name: textSchema,
  expire_after: durationSchema,
  any_name: z.boolean({ error: 'must be true or false' }).optional(),
});
export type TokenRequest = z.output<typeof tokenRequestSchema>;

/** An issued join token; the zero time means that it never expires. */
export const tokenRecordSchema = goObject({
  name: textSchema,
  token: textSchema,
  expires_at: timeSchema.default(zeroTime),
  /** Present if the joining member can have a different name than the token. */
  any_name: z.boolean().optional(),
});
export type TokenRecord = z.output<typeof tokenRecordSchema>;

/** Response of `GET /core/control/tokens`. Go writes an empty list as null. */
export const tokenRecordsSchema = z.array(tokenRecordSchema).nullable();

/** The certificate that a member is about to use. */
export const announcedCertificateSchema = goObject({ certificate: certificateSchema });

/** A key pair on the wire, as PEM. An empty `ca` means none. */
export const keyPairSchema = goObject({
  cert: certificatesSchema,
  key: privateKeySchema,
  ca: certificatesSchema,
});
export type WireKeyPair = z.output<typeof keyPairSchema>;

/** Response of `PUT /core/1.0/cluster/certificates/{name}`. */
export const rotationReplySchema = z.object({
  /** The reason for each member that did not get the new certificate, by name. Go members omit it. */
  members: z.record(z.string(), z.string()).optional(),
  /** Why browsers may reject the new certificate of a server. */
  warnings: z.array(z.string()).optional(),
});

/** The response to an authorized join request. */
export const tokenResponseSchema = goObject({
  cluster_cert: certificateSchema,
  cluster_key: textSchema,
  cluster_members: z.array(clusterMemberLocalSchema).default([]),
  ClusterAdditionalCerts: z.record(z.string(), keyPairSchema).default({}),
  trusted_member: clusterMemberLocalSchema,
});
export type TokenResponse = z.output<typeof tokenResponseSchema>;

/** A map that Go leaves nil, and so writes as null, when it is empty. */
function nilableMap<Value extends z.ZodType>(value: Value) {
  const json = () => z.record(z.string(), z.unknown(), { error: 'must be an object or null' });
  const nilable = z.codec(json().nullable(), json(), {
    decode: (map) => map ?? {},
    encode: (map) => (Object.keys(map).length === 0 ? null : map),
  });
  return z.pipe(nilable, z.record(z.string(), value)).default({});
}

/** Body of `POST /core/internal/heartbeat`; both maps are keyed by address. */
export const heartbeatInfoSchema = goObject({
  begin_round: flagSchema,
  max_schema_internal: countSchema,
  max_schema_external: countSchema,
  cluster_members: nilableMap(clusterMemberSchema),
  leader_address: addressSchema,
  dqlite_roles: nilableMap(z.string()),
});
export type HeartbeatInfo = z.output<typeof heartbeatInfoSchema>;

/** Where an additional server listens. */
export const serverConfigSchema = goObject({ address: addressSchema });

/** Request and response body of `daemon/servers`: the configurations by server name. */
export const serverConfigsSchema = z.record(z.string(), serverConfigSchema, {
  error: 'must be an object',
});
export type ServerConfigs = z.output<typeof serverConfigsSchema>;

/** Like {@link serverConfigsSchema}, for an update: a missing port is 8443. */
export const serverListenConfigsSchema = z.record(
  z.string(),
  goObject({ address: listenAddressSchema }),
  {
    error: 'must be an object',
  },
);

/** Body of `PUT daemon/servers`; a Go client sends its empty map as null. */
export const serversBodySchema = z.pipe(
  z.codec(z.unknown(), z.unknown(), {
    decode: (body) => (body === null ? {} : body),
    encode: (body) => body,
  }),
  serverListenConfigsSchema,
);

/** Body of `PUT daemon/servers/{name}`. Without an address, the server opens at its declared one. */
export const openServerSchema = goObject({
  address: listenAddressSchema
    .unwrap()
    .refine((address) => address !== '', {
      error: 'must not be empty; omit it to use the declared address',
    })
    .optional(),
});

/** The content of `daemon.yaml`. */
export const daemonConfigSchema = goObject({
  name: textSchema,
  address: addressSchema,
  servers: serverConfigsSchema.default({}),
  /** Since 3.1; missing when it was never set. */
  'failure-domain': failureDomainSchema.optional(),
});
export type DaemonConfig = z.output<typeof daemonConfigSchema>;

/** Body of `PUT|PATCH daemon/config`. A missing key leaves that setting unchanged. */
export const daemonConfigPatchSchema = goObject({
  name: z.string({ error: 'must be a string' }).optional(),
  address: addressSchema.unwrap().optional(),
  servers: serverListenConfigsSchema.optional(),
  'failure-domain': failureDomainSchema.optional(),
});
export type DaemonConfigPatch = z.output<typeof daemonConfigPatchSchema>;

/** Response of `GET /core/internal/sql`. */
export const sqlDumpSchema = goObject({ text: textSchema });
export type SqlDump = z.output<typeof sqlDumpSchema>;

/** Body of `POST /core/internal/sql`. */
export const sqlQuerySchema = goObject({ query: textSchema });

/** The result of one statement. Cells are numbers (`bigint` beyond 2^53), strings, booleans or null. */
export const sqlResultSchema = goObject({
  type: z.enum(['select', 'exec']),
  columns: z.array(z.string()).nullable(),
  rows: z.array(z.array(z.unknown())).nullable(),
  rows_affected: z.int().default(0),
});
export type SqlResult = z.output<typeof sqlResultSchema>;

/** Response of `POST /core/internal/sql`. */
export const sqlBatchSchema = goObject({ Results: z.array(sqlResultSchema).nullable() });
export type SqlBatch = z.output<typeof sqlBatchSchema>;

/** Body of the hooks `pre-remove` and `post-remove`. */
export const removeMemberHookSchema = goObject({ force: flagSchema });
export type RemoveMemberHook = z.output<typeof removeMemberHookSchema>;

/** Body of the hook `on-new-member`. */
export const newMemberHookSchema = goObject({ new_member: clusterMemberLocalSchema });
export type NewMemberHook = z.output<typeof newMemberHookSchema>;
