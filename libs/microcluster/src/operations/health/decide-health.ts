/** The liveness, readiness, rollout and leadership checks, as pure functions of the collected facts. */
import type { NodeStatus, StallReport } from '@microcluster/dqlite';
import { restoreAwaited } from '../../errors/restore-awaited.js';
import { sameAddress } from '../../protocol/address.js';
import { describeLag, type LaggingNode } from '../../protocol/lagging-node.js';
import { REBUILD_CHECK } from '../../protocol/rebuild.js';
import type { HealthCheck } from './health-report.js';

/** The result of one probe. */
export type Outcome<T> =
  | { readonly kind: 'succeeded'; readonly value: T }
  | { readonly kind: 'failed'; readonly reason: string }
  /** The probe did not run, because the database is not open. */
  | { readonly kind: 'skipped' };

/** The input of the liveness checks. It covers only problems that restarting the daemon would fix. */
export interface LiveFacts {
  /** `undefined` while the daemon has no open database. */
  readonly databaseProcess: NodeStatus | undefined;
  readonly stalls?: StallReport | undefined;
  /** The latest event loop delay, and the maximum allowed. */
  readonly eventLoop: { readonly delayMs: number; readonly timeoutMs: number };
}

/** The input of the readiness checks. */
export interface ReadyFacts {
  readonly isShuttingDown: boolean;
  /** Whether the start sequence has finished. */
  readonly hasStarted: boolean;
  /** Whether a startup hook has failed because the database is full. */
  readonly isDatabaseFull?: boolean | undefined;
  readonly awaitsRestore?: boolean | undefined;
  /** Why formation is not complete, if it is not. */
  readonly formation?: string | undefined;
  readonly database: { readonly open: boolean; readonly text: string };
  /** The leader's address; empty if there is no leader. */
  readonly leader: Outcome<string>;
  /** The duration of a test query, in milliseconds. */
  readonly query: Outcome<number>;
  /** What has held all of its database connections for some seconds, such as `streams`. */
  readonly connectionsHeldBy?: readonly string[] | undefined;
  /** Why a disk keeps this member from writing, if one does. */
  readonly fullDisk?: string | undefined;
  /** Why this member cannot store entries, if it cannot. */
  readonly diskFailure?: string | undefined;
  /** Whether the listener at the member's address accepts connections. */
  readonly isListening: boolean;
  /** Why this machine no longer has the member's address, if it has lost it. */
  readonly lostAddress?: string | undefined;
  readonly certificates: Outcome<readonly { readonly name: string; readonly expires: Date }[]>;
  readonly now: Date;
}

/** The input of the rollout checks of a member that is waiting for an upgrade. */
export interface WaitingFacts {
  readonly database: { readonly text: string; readonly hasFailedUpdate?: true };
  /** The addresses of the members that are offline or about to stop. */
  readonly unavailable: Outcome<readonly string[]>;
}

/** The input of the rollout's replication check. `self` and `leader` are addresses. */
export interface ReplicationFacts {
  readonly self: string;
  readonly leader: string;
  /** Whether this member is waiting for an upgrade. */
  readonly isWaiting: boolean;
  readonly lagging: readonly LaggingNode[];
}

/** The input of the leadership check. */
export interface LeadingFacts {
  /** The addresses of this member, and of the leader according to its own node. */
  readonly view: Outcome<{ readonly self: string; readonly leader: string | undefined }>;
  readonly isWitness: boolean;
}

/**
 * Decides whether the daemon works or should be restarted. A restart would not fix a lost leader, a lost quorum, or a
 * database process that its supervisor is already restarting, so these do not fail.
 */
export function decideLive(facts: LiveFacts): HealthCheck[] {
  return [
    ok('daemon', 'the daemon is responding'),
    eventLoopCheck(facts.eventLoop),
    databaseProcessCheck(facts),
  ];
}

/** Decides whether the daemon can serve requests that use the database. */
export function decideReady(facts: ReadyFacts): HealthCheck[] {
  return [
    daemonCheck(facts),
    ...(facts.formation === undefined ? [] : [failed('formation', facts.formation)]),
    ...(facts.awaitsRestore === true ? [failed(REBUILD_CHECK, restoreAwaited().message)] : []),
    facts.database.open
      ? ok('database', facts.database.text)
      : failed('database', facts.database.text),
    leaderCheck(facts.leader),
    queryCheck(facts.query),
    ...connectionsCheck(facts),
    diskCheck(facts),
    listenerCheck(facts),
    certificatesCheck(facts),
  ];
}

/**
 * Decides whether a rollout may replace the next member while this one is waiting for an upgrade. Each further step
 * leaves fewer members that serve, so the rollout may continue only if the upgrade can complete.
 */
export function decideWaiting({ database, unavailable }: WaitingFacts): HealthCheck[] {
  return [
    database.hasFailedUpdate ? failed('upgrade', database.text) : ok('upgrade', database.text),
    membersCheck(unavailable),
  ];
}

/** A member that serves fails only for its own lag, and the leader only if it lags alone, so that one stays in service. */
export function decideReplication({
  self,
  leader,
  isWaiting,
  lagging,
}: ReplicationFacts): HealthCheck[] {
  if (!isWaiting && sameAddress(self, leader) && lagging.length > 1) return [];
  const reasons = lagging
    .filter(({ address, role }) => sameAddress(address, self) || (isWaiting && role === 'voter'))
    .map((node) => `${node.address} does not store new entries in time: it ${describeLag(node)}`);
  return reasons.length === 0 ? [] : [failed('replication', reasons.join('; '))];
}

/** Decides whether a load balancer should send writes to this member, provided that it is ready. */
export function decideLeading({ view, isWitness }: LeadingFacts): HealthCheck {
  const name = 'leadership';
  if (isWitness) return failed(name, 'this member is a witness, which serves no requests');
  if (view.kind !== 'succeeded') return failedProbe(name, view);
  const { self, leader } = view.value;
  if (leader === undefined) return failed(name, 'this member knows of no leader');
  return sameAddress(self, leader)
    ? ok(name, 'this member is the leader')
    : failed(name, `the leader is ${leader}`);
}

/** It never fails, because the same clients would then exhaust the pools of the remaining members. */
function connectionsCheck({ connectionsHeldBy: holders = [] }: ReadyFacts): HealthCheck[] {
  const reason = `the pool is exhausted: further ${holders.join(', ')} must wait`;
  return holders.length === 0 ? [] : [ok('connections', reason)];
}

function membersCheck(unavailable: WaitingFacts['unavailable']): HealthCheck {
  if (unavailable.kind !== 'succeeded') return failedProbe('members', unavailable);
  return unavailable.value.length === 0
    ? ok('members', 'all members are online')
    : failed('members', `offline or stopping: ${unavailable.value.join(', ')}`);
}

/**
 * A large transaction can occupy the process for many seconds, so a stall fails only after half of the stall timeout.
 */
function databaseProcessCheck({ databaseProcess, stalls }: LiveFacts): HealthCheck {
  const name = 'database-process';
  if (databaseProcess === undefined) return ok(name, 'no database is open');
  if (databaseProcess === 'failed')
    return failed(name, 'the database process could not be started');
  if (stalls !== undefined) {
    const { unresponsiveMs, notApplyingMs = 0, timeoutMs } = stalls;
    const stalled = (failure: string, ms: number) =>
      failed(
        name,
        `it has not ${failure} for ${ms / 1_000} s, and is restarted after ${timeoutMs / 1_000} s`,
      );
    if (unresponsiveMs >= timeoutMs / 2) return stalled('responded', unresponsiveMs);
    if (notApplyingMs >= timeoutMs / 2) return stalled('applied a committed entry', notApplyingMs);
  }
  const restarts = stalls?.restarts ? `; restarts after a stall: ${stalls.restarts}` : '';
  return ok(name, `it is ${databaseProcess}${restarts}`);
}

function eventLoopCheck({ delayMs, timeoutMs }: LiveFacts['eventLoop']): HealthCheck {
  return delayMs < timeoutMs
    ? ok('event-loop', `the delay was ${Math.round(delayMs)} ms`)
    : failed(
        'event-loop',
        `it was blocked for ${(delayMs / 1_000).toFixed(1)} s, longer than ${timeoutMs / 1_000} s; check for ` +
          'long computations and synchronous calls',
      );
}

function daemonCheck({ isShuttingDown, hasStarted, isDatabaseFull }: ReadyFacts): HealthCheck {
  if (isShuttingDown) return failed('daemon', 'the daemon is shutting down');
  if (isDatabaseFull)
    return failed(
      'daemon',
      'a startup hook needs more room in the database; delete rows with "microctl sql" or add resources, and restart the daemon',
    );
  return hasStarted
    ? ok('daemon', 'the daemon has started')
    : failed('daemon', 'the daemon is still starting');
}

function diskCheck({ fullDisk, diskFailure }: ReadyFacts): HealthCheck {
  if (fullDisk !== undefined) return failed('disk', fullDisk);
  return diskFailure === undefined
    ? ok('disk', 'no full disk blocks writes')
    : failed('disk', `this member cannot store entries: ${diskFailure}`);
}

function listenerCheck({ isListening, lostAddress }: ReadyFacts): HealthCheck {
  if (lostAddress !== undefined) {
    return failed('listener', `the member has lost its address: ${lostAddress}`);
  }
  return isListening
    ? ok('listener', "the Core API is listening at the member's address")
    : failed('listener', "the Core API is not listening at the member's address");
}

const NO_LEADER =
  'this member cannot reach a leader, and may itself be cut off; run "microctl doctor" here and on another member';

function leaderCheck(leader: Outcome<string>): HealthCheck {
  if (leader.kind === 'skipped') return failedProbe('leader', leader);
  if (leader.kind === 'failed') return failed('leader', `${leader.reason}; ${NO_LEADER}`);
  return leader.value === ''
    ? failed('leader', NO_LEADER)
    : ok('leader', `the leader is ${leader.value}`);
}

function queryCheck(query: Outcome<number>): HealthCheck {
  if (query.kind !== 'succeeded') return failedProbe('query', query);
  return ok('query', `the leader responded to a query in ${Math.ceil(query.value)} ms`);
}

function certificatesCheck({ certificates, now }: ReadyFacts): HealthCheck {
  if (certificates.kind === 'failed') return failed('certificates', certificates.reason);
  const known = certificates.kind === 'succeeded' ? certificates.value : [];
  const [first] = known.toSorted((a, b) => a.expires.getTime() - b.expires.getTime());
  if (first === undefined) return ok('certificates', 'there are none yet');
  const text = `the certificate "${first.name}"`;
  return first.expires <= now
    ? failed('certificates', `${text} expired on ${first.expires.toISOString()}; rotate it`)
    : ok('certificates', `${text} is the first to expire, on ${first.expires.toISOString()}`);
}

function failedProbe(name: string, outcome: Outcome<unknown>): HealthCheck {
  const reason =
    outcome.kind === 'failed' ? outcome.reason : 'not checked, because the database is not open';
  return failed(name, reason);
}

function ok(name: string, reason: string): HealthCheck {
  return { name, status: 'ok', reason };
}

function failed(name: string, reason: string): HealthCheck {
  return { name, status: 'failed', reason };
}
