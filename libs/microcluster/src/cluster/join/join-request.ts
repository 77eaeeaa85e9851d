/**
 * A joining member's request for admission. It is sent to the token's addresses, and withdrawn if the join fails
 * (protocol.md, "Bootstrap and join").
 */
import { performance } from 'node:perf_hooks';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { sleep } from '@microcluster/dqlite/internal/timers';
import { fetchPeerCertificate } from '../../client/fetch-certificate.js';
import type { Release } from '../../database/migrations/apply/check-versions.js';
import { toError } from '../../errors/causes.js';
import { isClientError, MicroclusterClientError } from '../../errors/client-error.js';
import { explain, findReason, findSystemProblem, identifyReason } from '../../errors/hints.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { PROBLEMS } from '../../errors/problems.js';
import type { ErrorReason } from '../../errors/reasons.js';
import { specificError } from '../../errors/specific-error.js';
import { Address } from '../../protocol/address.js';
import type { JoinToken } from '../../protocol/join-token.js';
import { isLoopback } from '../../protocol/member-address.js';
import type { TokenResponse } from '../../protocol/schemas.js';
import { zeroTime } from '../../protocol/time.js';
import { routeTo } from '../../settings/network-routes.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { Daemon } from '../member/daemon.js';
import { explainRejectedHostName } from './host-names.js';
import type { Initialization } from './initialize.js';
import { clientOf, withdraw, type WithdrawalAddressee, type WithdrawalDeps } from './withdraw.js';

/** The timeout for fetching the certificate at one of the token's addresses, in milliseconds. */
const FETCH_TIMEOUT_MS = 5_000;
/** The delay before a retry if the cluster was busy or had no leader, in milliseconds. */
const RETRY_PAUSE = 1_000;
/** The timeout for withdrawing a failed join, in milliseconds. */
const WITHDRAWAL_TIMEOUT_MS = 60_000;

export interface JoinerDeps extends WithdrawalDeps {
  readonly identity: Pick<MemberIdentity, 'address' | 'clientIdentity' | 'server'>;
  readonly upgrades: Release;
  readonly daemon: Pick<Daemon, 'signal'>;
}

/** The outcome of the request to one address. */
type Outcome =
  | { readonly kind: 'admitted'; readonly response: TokenResponse }
  /** The cluster is reachable but cannot decide now, because its queue is full or it has no leader. */
  | { readonly kind: 'busy'; readonly error: Error }
  /** The request was rejected. Any other member would reject it too. */
  | { readonly kind: 'rejected'; readonly error: Error }
  /** The address is unreachable. */
  | { readonly kind: 'failed'; readonly error: Error };

/** Once the cluster may have admitted this member, a failed join must be withdrawn, even after a crash. */
export class JoinRequest {
  private readonly addressees = new Map<string, WithdrawalAddressee>();
  private response: TokenResponse | undefined;
  private settled: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly deps: JoinerDeps,
    private readonly token: JoinToken,
    private readonly request: Pick<Initialization, 'name' | 'address' | 'progress'>,
  ) {}

  /** The cluster's response. Available once {@link send} has resolved. */
  get admission(): TokenResponse {
    if (this.response === undefined) throw new Error('the join request has not been admitted yet');
    return this.response;
  }

  /**
   * Resolves when the cluster has admitted this member.
   *
   * @param signal ends the wait and the retries, but not a request that has been sent
   * @throws MicroclusterError with the last attempt's error; the reason of `signal`
   */
  async send(signal: AbortSignal): Promise<void> {
    const admitted = this.recordAdmission(signal);
    this.settled = Promise.allSettled([admitted]);
    if (!(await untilAbort(admitted, signal))) signal.throwIfAborted();
  }

  /** Withdraws the request if any member may have processed it. */
  async withdraw(): Promise<void> {
    // Wait for the response. The leader completes an admission without its caller, and rejects a withdrawal until then.
    await this.settled;
    const addressees = [...this.addressees.values()];
    if (addressees.length === 0) return;
    await withdraw(this.deps, addressees, this.request.name, timeLimit(WITHDRAWAL_TIMEOUT_MS));
  }

  private async recordAdmission(signal: AbortSignal): Promise<void> {
    const admission = await this.requestAdmission(signal);
    for (const { address } of [admission.trusted_member, ...admission.cluster_members]) {
      this.recordContacted(address, admission.cluster_cert);
    }
    this.response = admission;
  }

  /**
   * Tries the token's addresses in turn until one admits this member, and retries while the cluster is electing a
   * leader or is busy with other joins. It stops after one round if no address is reachable, or if any member rejects the
   * request. A rejection takes precedence over a partitioned member that reports no leader.
   *
   * @throws MicroclusterError with the status and message of the last failure
   */
  private async requestAdmission(signal: AbortSignal): Promise<TokenResponse> {
    const { deps, token } = this;
    const deadline = performance.now() + deps.args.timeouts.ready;
    for (let failures = 0; ;) {
      let last: Error | undefined;
      const kinds = new Set<Outcome['kind']>();
      for (const address of token.joinAddresses) {
        const outcome = await this.requestAt(address, signal);
        if (outcome.kind === 'admitted') return outcome.response;
        failures += 1;
        if (outcome.kind === 'rejected' || !kinds.has('rejected')) last = outcome.error;
        kinds.add(outcome.kind);
      }
      const mayChange = kinds.has('busy') && !kinds.has('rejected');
      if (!mayChange || performance.now() > deadline) {
        const isUnreachable = kinds.size === 1 && kinds.has('failed');
        const isElsewhere = isUnreachable && token.joinAddresses.every(isLoopback);
        throw unsuccessful(
          failures,
          last,
          isElsewhere ? `; ${explain(PROBLEMS.TOKEN_ONLY_LOOPBACK)}` : '',
        );
      }
      await sleep(RETRY_PAUSE, { signal });
    }
  }

  private async requestAt(address: string, signal: AbortSignal): Promise<Outcome> {
    const { deps, token, request } = this;
    const { identity, upgrades, args, logger, daemon } = deps;
    let certificate: string;
    const timeout = anySignal(signal, timeLimit(FETCH_TIMEOUT_MS));
    try {
      certificate = await fetchPeerCertificate(address, timeout, routeTo(address, args).via);
    } catch (cause) {
      signal.throwIfAborted();
      const timedOut = { code: 'ETIMEDOUT', address: Address.tryParse(address)?.host };
      const problem = findSystemProblem('connect-member', timedOut) ?? PROBLEMS.CONNECT_TIMEOUT;
      const text = `Cannot connect to ${address}: ${explain(problem)}`;
      const error = timeout.aborted ? MicroclusterClientError.local('TIMEOUT', text) : cause;
      logger.warn({ event: 'join-address-unreachable', address, error });
      return { kind: 'failed', error: toError(error) };
    }
    requireFingerprint(token, certificate);
    await this.recordInJournal(certificate);
    signal.throwIfAborted();
    const client = clientOf({ address, certificate }, deps);
    try {
      const response = await client.addMember(
        {
          name: request.name,
          address: request.address,
          certificate: identity.server.certificate,
          role: '',
          schema_internal_version: upgrades.versions.internal,
          schema_external_version: upgrades.versions.external,
          last_heartbeat: zeroTime(),
          status: '',
          extensions: [...upgrades.extensions],
          secret: token.secret,
          host_names: true,
          can_await_restore: true,
          compatibility: upgrades.compatibility && {
            required_schema: upgrades.compatibility.requiredSchema,
            optional_extensions: [...upgrades.compatibility.optionalExtensions],
          },
        },
        { signal: daemon.signal },
      );
      return { kind: 'admitted', response };
    } catch (error) {
      if (mayHaveTakenEffect(error)) this.recordContacted(address, certificate);
      signal.throwIfAborted();
      logger.warn({ event: 'join-refused', address, error });
      const explained = explainRejectedHostName(request.address, error);
      if (explained !== undefined) throw explained;
      const kind = isClientError(error, 'REPLIED') ? 'rejected' : 'failed';
      return { kind: isWorthRetrying(error) ? 'busy' : kind, error: toError(error) };
    } finally {
      await client.close();
    }
  }

  private async recordInJournal(certificate: string): Promise<void> {
    const { progress } = this.request;
    if (progress.record.asked !== undefined) return;
    await progress.save({ asked: { addresses: [...this.token.joinAddresses], certificate } });
  }

  private recordContacted(address: string, certificate: string): void {
    this.addressees.delete(address);
    this.addressees.set(address, { address, certificate });
  }
}

/**
 * A different certificate means a different cluster or a man in the middle, so trying other addresses would not help.
 */
function requireFingerprint(token: JoinToken, certificate: string): void {
  const actual = fingerprintOf(certificate);
  if (actual === token.fingerprint) return;
  const message = `Cluster certificate token does not match that of cluster member. Expected: "${token.fingerprint}", actual: "${actual}"`;
  throw specificError('TOKEN_FOR_ANOTHER_CLUSTER', message);
}

function isWorthRetrying(error: unknown): boolean {
  if (!isClientError(error)) return false;
  return error.status === 503 || error.status === 504 || error.reason === 'OUTCOME_UNKNOWN';
}

/** This includes the case that the contacted member lost the leader's response. */
function mayHaveTakenEffect(error: unknown): boolean {
  return isClientError(error, 'TIMEOUT', 'DISCONNECTED', 'ABORTED') || isWorthRetrying(error);
}

function unsuccessful(failures: number, last: Error | undefined, about: string): MicroclusterError {
  const error = last?.message ?? 'the token contains no address';
  const message = `${failures} join attempts were unsuccessful. Last error: ${error}`;
  const details = { ...(isClientError(last, 'REPLIED') && { status: last.status }), cause: last };
  const reason = reasonFor(message, last);
  if (reason === 'TOKEN_NOT_FOUND') {
    const problem = 'the token was already used, was revoked or has expired';
    return specificError('JOIN_TOKEN_INVALID', `${message}: ${problem}`, details);
  }
  return new MicroclusterError('FAILED', { reason: `${message}${about}` }, { ...details, reason });
}

function reasonFor(message: string, last: Error | undefined): ErrorReason | undefined {
  const reason = identifyReason(new Error(message, { cause: last }));
  // A local reason describes the contacted member, but the caller would attribute it to this one.
  if (reason !== undefined && !findReason(reason)?.isLocal) return reason;
  if (isClientError(last, 'UNREACHABLE', 'TIMEOUT')) return 'CLUSTER_UNREACHABLE';
  return isWorthRetrying(last) ? 'CLUSTER_NOT_READY' : undefined;
}
