/**
 * Admits joining members. The request is forwarded to the leader, which decides and returns the cluster's certificates
 * and members (protocol.md, "Admission").
 */
import { X509Certificate } from 'node:crypto';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { ReplicationMembers } from '../../database/engine/database-runtime.js';
import { checkRelease, type Release } from '../../database/migrations/apply/check-versions.js';
import type { MemberRow } from '../../database/tables/members-table.js';
import { describeSchema } from '../../database/tables/schema-versions.js';
import { statusOf } from '../../errors/error-mapping.js';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { noLeader } from '../../errors/no-leader.js';
import { specificError } from '../../errors/specific-error.js';
import { describeExtensionsMismatch } from '../../protocol/extensions.js';
import { parseMemberName } from '../../protocol/member-name.js';
import type { ClusterMember, TokenResponse, WireKeyPair } from '../../protocol/schemas.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import { dnsNamesOf, isWithinValidity } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import { wireOf } from '../certificates/check-key-pair.js';
import { memberKeysOf, sharedKeyFault } from '../certificates/shared-key.js';
import type { Failpoints } from '../member/failpoints.js';
import type { Peers } from '../peers/peers.js';
import type { TrustPropagation } from '../peers/trust-propagation.js';
import type { CoreTables, Tables } from '../records/core-tables.js';
import type { ConsistencyCheck } from '../records/consistency-check.js';
import type { MembershipQueue } from '../records/membership-queue.js';
import { canJoinOnline } from '../upgrade/plan-upgrade.js';
import type { UpgradeCoordinator } from '../upgrade/upgrade-coordinator.js';
import { requireHostNameSupport, requireUsableAddress } from './host-names.js';

export interface AdmitDeps {
  /** The key pairs of the additional servers, by name. */
  readonly additionalKeyPairs: () => Promise<ReadonlyMap<string, KeyPair>>;
  readonly identity: MemberIdentity;
  readonly trust: Pick<TrustStore, 'byAddress' | 'list' | 'replace'>;
  readonly upgrades: Pick<UpgradeCoordinator, 'versions' | 'extensions'>;
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly consistency: Pick<ConsistencyCheck, 'require'>;
  readonly failpoints: Failpoints;
  readonly logger: Pick<EventLogger, 'warn'>;
}

export interface AdmissionDeps extends AdmitDeps {
  readonly runtime: { readonly opened: Pick<ReplicationMembers, 'leader'> };
  readonly peers: Pick<Peers, 'with'>;
  readonly propagation: Pick<TrustPropagation, 'add'>;
  /** Serializes membership changes on the leader. */
  readonly queue: MembershipQueue;
}

/**
 * Handles `POST /core/internal/cluster`.
 *
 * @throws MicroclusterError 503 if there is no leader or the queue is full; any rejection from the leader
 */
export async function admit(
  deps: AdmissionDeps,
  joiner: ClusterMember,
  signal: AbortSignal,
): Promise<TokenResponse> {
  const { runtime, identity, trust, peers, propagation, queue } = deps;
  checkJoinRequest(trust, joiner);
  await checkCredentials(deps, joiner, signal);
  const leader = await runtime.opened.leader(signal);
  if (leader === undefined) throw noLeader();
  if (leader === identity.address) {
    const admission = await queue.run(async () => {
      requireHostNameSupport(trust.list(), joiner);
      await requireUsableAddress(deps, joiner, signal);
      return admitMember(deps, joiner, signal);
    }, signal);
    // Make all members trust the joiner now. The next leader accepts only trusted ones, and may not send a heartbeat
    // for a while.
    const { name, address, certificate } = joiner;
    await propagation.add({ name, address, certificate }, { fanOut: true });
    return admission;
  }
  return peers.with(leader, (client) => client.addMember(joiner, { signal }));
}

/** Checks that can be made on any member, before the request is forwarded to the leader. */
export function checkJoinRequest(trust: AdmitDeps['trust'], joiner: ClusterMember): void {
  parseMemberName(joiner.name);
  // Reject a certificate outside its dates. Every peer would reject the joiner, and the join would time out.
  if (!isWithinValidity(joiner.certificate)) {
    const { validFrom, validTo } = new X509Certificate(joiner.certificate);
    const message =
      `The certificate of "${joiner.name}" is valid from ${validFrom} to ${validTo}, but the cluster's time is ` +
      `${currentDate().toISOString()}`;
    throw specificError('CLOCKS_DIFFER', message);
  }
  const holder = trust.byAddress(joiner.address);
  // A member with the same name may be the joiner itself, retrying after a crash. The member table decides that case.
  if (holder !== undefined && holder.name !== joiner.name) {
    const message = `Remote with address "${joiner.address}" exists`;
    throw specificError('ADDRESS_TAKEN', message);
  }
}

/** The timeout for the token lookup, in milliseconds. Leader discovery takes about as long to time out. */
const TOKEN_LOOKUP_TIMEOUT_MS = 10_000;

/**
 * Rejects an invalid secret on the member that received the request, with one read over an existing connection. An
 * unauthenticated client therefore causes no leader discovery, no new connection and no entry in the membership queue.
 * A queued join reads all membership records and writes to the database, and its errors reveal member names and
 * versions.
 *
 * @throws MicroclusterError 404 for an unknown secret, or 503 while the database is unavailable
 */
export async function checkCredentials(
  { upgrades, coreTables }: Pick<AdmitDeps, 'upgrades' | 'coreTables'>,
  joiner: ClusterMember,
  signal: AbortSignal,
): Promise<void> {
  // The leader decides whether a joiner that supports online upgrades may differ.
  if (joiner.compatibility === undefined) requireEqualExtensions(joiner, upgrades);
  const callOptions = { signal, deadlineMs: TOKEN_LOOKUP_TIMEOUT_MS };
  await coreTables
    .read(({ tokens }) => tokens.requireIssued(joiner.secret), callOptions)
    .catch((error: unknown) => {
      // Replace the database's error, whose message would reveal the members.
      throw [503, 504].includes(statusOf(error)) ? noLeader('', error) : error;
    });
}

/**
 * Reserves the token, stores the joiner as a pending member, and trusts it. Runs on the leader, one join at a time,
 * after {@link checkCredentials}. Nothing is stored unless all checks pass.
 */
export async function admitMember(
  {
    additionalKeyPairs,
    identity,
    trust,
    upgrades,
    coreTables,
    consistency,
    failpoints,
    logger,
  }: AdmitDeps,
  joiner: ClusterMember,
  signal: AbortSignal,
): Promise<TokenResponse> {
  const release = releaseOf(joiner);
  await consistency.require(signal);
  const own = memberKeysOf([{ name: identity.name, certificate: identity.server.certificate }]);
  const additional = [...(await additionalKeyPairs())]
    .filter(([name, pair]) => {
      const fault = sharedKeyFault(pair.certificate, own);
      if (fault !== undefined) logger.warn({ event: 'own-key-not-shared', server: name, fault });
      return fault === undefined;
    })
    .map(([name, pair]): [string, WireKeyPair] => [name, wireOf(pair)]);
  const names = dnsNamesOf(joiner.certificate);
  await failpoints.reach('admission:checked');
  const admission = async ({ members, tokens, removals, rebuild, update, schemaState }: Tables) => {
    await update.requireNoRollout('join the cluster');
    await removals.forget(joiner.name);
    const token = await tokens.reserve(joiner.secret, joiner.certificate, currentDate());
    requireTokenName(token, joiner.name, names);
    const rows = await members.list();
    requireDistinctName(joiner.name, rows);
    if (joiner.can_await_restore !== true && (await rebuild.isPending())) {
      const reason = `The cluster awaits a restore, and the release of "${joiner.name}" would start the application on the empty database; upgrade that machine, or join it after the restore`;
      throw new MicroclusterError('CONFLICT', { reason });
    }
    if (
      release.compatibility === undefined ||
      !canJoinOnline(joiner.name, release, await schemaState())
    ) {
      requireEqualExtensions(joiner, upgrades);
      requireEqualSchema(joiner, upgrades);
      requireNoUpgrade(release, rows);
    }
    await members.insertPending({
      name: joiner.name,
      address: joiner.address,
      certificate: joiner.certificate,
      schemaInternal: joiner.schema_internal_version,
      schemaExternal: joiner.schema_external_version,
      extensions: joiner.extensions,
    });
  };
  // Idempotent: the token stays reserved for this certificate, and the row is overwritten.
  await coreTables.write(admission, { idempotent: true });
  await failpoints.reach('admission:row-written');
  const earlier = trust.list().filter((member) => member.name !== joiner.name);
  await trust.replace([
    ...earlier,
    { name: joiner.name, address: joiner.address, certificate: joiner.certificate },
  ]);
  await failpoints.reach('admission:trust-stored');
  return {
    cluster_cert: identity.cluster.certificate,
    cluster_key: identity.cluster.privateKey,
    cluster_members: earlier,
    ClusterAdditionalCerts: Object.fromEntries(additional),
    trusted_member: {
      name: identity.name,
      address: identity.address,
      certificate: identity.server.certificate,
    },
  };
}

/**
 * The token, the request and the joiner's certificate must name the same member. A token for any name is exempt. The
 * token's name is checked first, because that error says how to fix the problem.
 */
export function requireTokenName(
  token: { readonly name: string; readonly anyName: boolean },
  requested: string,
  certificateNames: readonly string[],
): void {
  if (!token.anyName && requested !== token.name) {
    const message = `The join token was issued for "${token.name}" but the member asks to join as "${requested}"`;
    throw specificError('TOKEN_FOR_ANOTHER_NAME', message);
  }
  if (!certificateNames.includes(requested)) {
    throw new MicroclusterError('FAILED', {
      reason: token.anyName
        ? `The certificate of the joining member does not name "${requested}"`
        : 'Joining server certificate SAN does not contain join token name',
    });
  }
}

/**
 * Names are host names, which do not differ by case. Only a join checks this, so clusters that already have such a pair
 * keep working. The member table decides about a name that is exactly the same: the joiner may be retrying.
 */
export function requireDistinctName(name: string, members: readonly { name: string }[]): void {
  const similar = members.filter((member) => member.name.toLowerCase() === name.toLowerCase());
  const [other] = similar;
  if (other === undefined || similar.some((member) => member.name === name)) return;
  const message = `The name "${name}" differs only in case from the member "${other.name}"`;
  throw specificError('NAME_TAKEN', message);
}

function releaseOf({ extensions, compatibility, ...joiner }: ClusterMember): Release {
  return {
    versions: {
      internal: joiner.schema_internal_version,
      external: joiner.schema_external_version,
    },
    extensions,
    compatibility: compatibility && {
      requiredSchema: compatibility.required_schema,
      optionalExtensions: compatibility.optional_extensions,
    },
  };
}

function requireEqualExtensions(joiner: ClusterMember, upgrades: AdmitDeps['upgrades']): void {
  const mismatch = describeExtensionsMismatch(joiner.extensions, upgrades.extensions);
  if (mismatch !== undefined) throw specificError('RELEASE_DIFFERS', mismatch);
}

/**
 * Rejects a joiner with a different schema version before anything is stored. It would block the cluster or be blocked.
 */
function requireEqualSchema(joiner: ClusterMember, upgrades: AdmitDeps['upgrades']): void {
  const { internal, external } = upgrades.versions;
  if (joiner.schema_internal_version !== internal || joiner.schema_external_version !== external) {
    const joining = releaseOf(joiner).versions;
    const message = `The joining member has another schema version: it has ${describeSchema(joining)}, but the cluster has ${describeSchema(upgrades.versions)}`;
    throw specificError('RELEASE_DIFFERS', message);
  }
}

/**
 * During a waiting upgrade, a joiner with the old release would fail later, and one with the new release would wait.
 */
function requireNoUpgrade(release: Release, rows: readonly MemberRow[]): void {
  const checks = [checkRelease('schema', release, rows), checkRelease('extensions', release, rows)];
  const others = checks.flatMap((check) => {
    if (check.kind === 'proceed') return [];
    return check.kind === 'wait' ? check.blockedBy : check.newer;
  });
  if (others.length > 0) {
    const message =
      "The cluster is being upgraded, and the joining member's release differs from the release on " +
      `${[...new Set(others)].join(', ')}`;
    throw specificError('UPGRADE_IN_PROGRESS', message);
  }
}
