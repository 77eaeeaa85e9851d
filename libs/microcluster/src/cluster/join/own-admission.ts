/** A joiner's admission: asked for at the addresses of its token, and taken back when the join fails (protocol.md, "Bootstrap and join"). */
import { performance } from 'node:perf_hooks';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { sleep as pause } from '@microcluster/dqlite/timers';
import type { LoggerService } from '@nestjs/common';
import { fetchPeerCertificate } from '../../client/fetch-certificate.js';
import { toError } from '../../errors/causes.js';
import { isClientError } from '../../errors/client-error.js';
import { explain, identifyReason } from '../../errors/hints.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { PROBLEMS } from '../../errors/problems.js';
import { specificError } from '../../errors/specific-error.js';
import type { JoinToken } from '../../protocol/join-token.js';
import { isLoopback } from '../../protocol/member-address.js';
import type { TokenResponse } from '../../protocol/schemas.js';
import { zeroTime } from '../../protocol/time.js';
import { routeTo } from '../../settings/network-routes.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { SchemaGate } from '../upgrade/schema-gate.js';
import { beginInitialisation } from './initialisation-note.js';
import { clientOf, withdraw, type WithdrawalAddressee } from './withdraw.js';

/** How long reading the certificate of a token's address may take, milliseconds. */
const FETCH_LIMIT = 5_000;
/** Pause before asking again where the cluster was busy or had no leader, milliseconds. */
const RETRY_PAUSE = 1_000;
/** How long undoing a failed join may wait for the cluster, milliseconds. */
const WITHDRAWAL_LIMIT = 60_000;

/** What a joiner asks with. */
export interface JoinerDeps {
  readonly identity: Pick<MemberIdentity, 'dialling' | 'server'>;
  readonly schema: Pick<SchemaGate, 'versions' | 'extensions'>;
  readonly args: Pick<ParsedDaemonArgs, 'timeouts' | 'routes'>;
  readonly logger: LoggerService;
}

/** From the first answer that may mean yes, a failure has to be told to the cluster, also after a crash. */
export class OwnAdmission {
  private readonly addressees = new Map<string, WithdrawalAddressee>();
  private response: TokenResponse | undefined;
  private isNoted = false;

  constructor(
    private readonly deps: JoinerDeps & { readonly state: StateDirectory },
    private readonly token: JoinToken,
    private readonly request: { readonly name: string; readonly address: string },
  ) {}

  /** What the cluster has told, once {@link ask} is over. */
  get told(): TokenResponse {
    if (this.response === undefined) throw new Error('nobody has admitted this member yet');
    return this.response;
  }

  /** Resolves when a member has admitted us. @throws MicroclusterError with the reason of the last that was asked */
  async ask(signal: AbortSignal): Promise<void> {
    const admission = await askForAdmission(this.deps, this.token, this.request, signal, {
      asking: (certificate) => this.note(certificate),
      maybeAdmitted: (address, certificate) => this.mayKnowUs(address, certificate),
    });
    for (const { address } of [admission.trusted_member, ...admission.cluster_members]) {
      this.mayKnowUs(address, admission.cluster_cert);
    }
    this.response = admission;
  }

  /** Tells whoever may know us that we are not coming. */
  async takeBack(): Promise<void> {
    const addressees = [...this.addressees.values()];
    if (addressees.length === 0) return;
    await withdraw(this.deps, addressees, this.request.name, timeLimit(WITHDRAWAL_LIMIT));
  }

  private async note(certificate: string): Promise<void> {
    if (this.isNoted) return;
    const { name } = this.request;
    const asked = { addresses: [...this.token.joinAddresses], certificate };
    await beginInitialisation(this.deps.state.path, { operation: 'join', name, asked });
    this.isNoted = true;
  }

  private mayKnowUs(address: string, certificate: string): void {
    this.addressees.delete(address);
    this.addressees.set(address, { address, certificate });
  }
}

/** Who keeps in mind that the cluster may know us. */
export interface AdmissionWatch {
  /** Before the first member of the cluster is asked. @param certificate PEM that its members show */
  asking(certificate: string): Promise<void>;
  /** The answer of an address was lost, so that we may be a member without knowing it. */
  maybeAdmitted(address: string, certificate: string): void;
}

/** What came of one address. */
type Outcome =
  | { readonly kind: 'admitted'; readonly response: TokenResponse }
  /** The cluster is there but cannot decide now: no leader, a full queue, a leader that just died. */
  | { readonly kind: 'busy'; readonly error: Error }
  /** The answer is no, which the leader has decided, whoever was asked. */
  | { readonly kind: 'refused'; readonly error: Error }
  /** Nobody is there. */
  | { readonly kind: 'failed'; readonly error: Error };

/**
 * Asks the token's addresses in turn until one admits us. While the cluster changes its leader or is busy
 * with other joins, asks again. One that refuses, or nobody at all, ends it after one round, also where another one has
 * lost the cluster and knows no leader.
 *
 * @param watch is told when the cluster may begin to know us
 * @throws MicroclusterError with the status and text of the last failure
 */
export async function askForAdmission(
  deps: JoinerDeps,
  token: JoinToken,
  request: { readonly name: string; readonly address: string },
  signal: AbortSignal,
  watch: AdmissionWatch,
): Promise<TokenResponse> {
  const deadline = performance.now() + deps.args.timeouts.ready;
  for (let failures = 0; ;) {
    let last: Error | undefined;
    const kinds = new Set<Outcome['kind']>();
    for (const address of token.joinAddresses) {
      const outcome = await askAt(deps, token, request, address, signal, watch);
      if (outcome.kind === 'admitted') return outcome.response;
      failures += 1;
      if (outcome.kind === 'refused' || !kinds.has('refused')) last = outcome.error;
      kinds.add(outcome.kind);
    }
    const mayChange = kinds.has('busy') && !kinds.has('refused');
    if (!mayChange || performance.now() > deadline) {
      const isNobodyThere = kinds.size === 1 && kinds.has('failed');
      const isElsewhere = isNobodyThere && token.joinAddresses.every(isLoopback);
      throw unsuccessful(
        failures,
        last,
        isElsewhere ? `; ${explain(PROBLEMS.TOKEN_ONLY_LOOPBACK)}` : '',
      );
    }
    await pause(RETRY_PAUSE, undefined, { signal });
  }
}

async function askAt(
  deps: JoinerDeps,
  token: JoinToken,
  request: { readonly name: string; readonly address: string },
  address: string,
  signal: AbortSignal,
  watch: AdmissionWatch,
): Promise<Outcome> {
  const { identity, schema, args, logger } = deps;
  let certificate: string;
  try {
    const limit = AbortSignal.any([signal, timeLimit(FETCH_LIMIT)]);
    certificate = await fetchPeerCertificate(address, limit, routeTo(address, args).via);
  } catch (error) {
    signal.throwIfAborted();
    logger.warn({ event: 'join-address-unreachable', address, error });
    return { kind: 'failed', error: toError(error) };
  }
  requireFingerprint(token, certificate);
  await watch.asking(certificate);
  const client = clientOf({ address, certificate }, deps);
  try {
    const response = await client.addMember(
      {
        name: request.name,
        address: request.address,
        certificate: identity.server.certificate,
        role: '',
        schema_internal_version: schema.versions.internal,
        schema_external_version: schema.versions.external,
        last_heartbeat: zeroTime(),
        status: '',
        extensions: [...schema.extensions],
        secret: token.secret,
      },
      { signal },
    );
    return { kind: 'admitted', response };
  } catch (error) {
    if (mayHaveTakenEffect(error)) watch.maybeAdmitted(address, certificate);
    signal.throwIfAborted();
    logger.warn({ event: 'join-refused', address, error });
    const kind = isClientError(error, 'REPLIED') ? 'refused' : 'failed';
    return { kind: isWorthRetrying(error) ? 'busy' : kind, error: toError(error) };
  } finally {
    await client.close();
  }
}

/** Another certificate means another cluster, or somebody in between: asking on would not help. */
function requireFingerprint(token: JoinToken, certificate: string): void {
  const actual = fingerprintOf(certificate);
  if (actual === token.fingerprint) return;
  throw new MicroclusterError('FAILED', {
    reason: `Cluster certificate token does not match that of cluster member. Expected: "${token.fingerprint}", actual: "${actual}"`,
  });
}

function isWorthRetrying(error: unknown): boolean {
  if (!isClientError(error)) return false;
  return error.status === 503 || error.status === 504 || error.reason === 'OUTCOME_UNKNOWN';
}

/** Also where the member that we asked did not hear the leader's answer. */
function mayHaveTakenEffect(error: unknown): boolean {
  return isClientError(error, 'TIMEOUT', 'DISCONNECTED', 'ABORTED') || isWorthRetrying(error);
}

function unsuccessful(failures: number, last: Error | undefined, about: string): MicroclusterError {
  const error = last?.message ?? 'the token names no address';
  const message = `${failures} join attempts were unsuccessful. Last error: ${error}`;
  const details = { ...(isClientError(last, 'REPLIED') && { status: last.status }), cause: last };
  if (identifyReason(last) === 'TOKEN_NOT_FOUND') {
    const problem = 'the token was already used, was revoked or has expired';
    return specificError('JOIN_TOKEN_INVALID', `${message}: ${problem}`, details);
  }
  return new MicroclusterError('FAILED', { reason: `${message}${about}` }, details);
}
