/** A client for the management server of one member. `microctl --url` is built on it. */
import { endpointOf } from './client/client-target.js';
import type { ManagementTarget } from './client/management-endpoint.js';
import { MicroclusterClient } from './client/microcluster-client.js';
import type { WaitOptions } from './client/until-ready.js';
import { isClientError } from './errors/client-error.js';
import { MicroclusterControl, type CallOptions, type Diagnosis } from './microcluster-control.js';
import type { CollectOptions } from './operations/doctor/collect.js';
import type { MemberRemovalPlan } from './operations/doctor/removal-plan.js';
import type { DoctorReport, ProblemFix } from './protocol/overview.js';

/**
 * Controls a member from another machine, with an API token. An instance holds no resources: each call opens and closes
 * its own connection, and verifies the server's certificate before it sends the token.
 *
 * A failed call rejects with a `MicroclusterClientError`. Its status is 401 if the token is invalid, and 403 if the token
 * lacks a scope.
 *
 * @example
 * const cluster = new RemoteMicrocluster({ url: 'https://10.0.0.1:8444', apiToken, fingerprint });
 * await cluster.backUp('nightly.mcb');
 */
export class RemoteMicrocluster extends MicroclusterControl<ProblemFix> {
  /** The URL of the management server, without a trailing slash. */
  readonly url: string;
  readonly #target: ManagementTarget;

  /** @throws InvalidValueError if the URL, the token or a fingerprint is invalid */
  constructor(target: ManagementTarget) {
    super();
    this.url = endpointOf(target).label;
    this.#target = target;
  }

  /** Waits until the daemon has finished starting. It fails at once if the certificate or the token is rejected. */
  override ready(options: WaitOptions = {}): Promise<void> {
    return super.ready({ isFatal: isRejection, ...options });
  }

  /** Makes the member compare the state of all members, and returns the problems that it found. */
  async diagnose({ signal }: CollectOptions = {}): Promise<Diagnosis<ProblemFix>> {
    const report = await this.call<DoctorReport>('GET', '/core/1.0/doctor', signal && { signal });
    return {
      findings: report.problems.map(({ severity, check, member, problem, repair, fix }) => ({
        severity,
        check,
        member,
        problem,
        repair,
        ...(fix !== null && { fix }),
      })),
      members: report.members,
      engines: report.engines,
      releases: report.releases,
    };
  }

  /** Makes the member apply the fix of a finding. The token needs the fix's `scope`. */
  async repair({ id }: ProblemFix, options?: CallOptions): Promise<void> {
    const path = `/core/1.0/doctor/repairs/${encodeURIComponent(id)}`;
    await this.call('POST', path, options);
  }

  planRemoval(name: string, { signal }: CollectOptions = {}): Promise<MemberRemovalPlan> {
    const path = `/core/1.0/cluster/${encodeURIComponent(name)}/removal-plan`;
    return this.call('GET', path, signal && { signal });
  }

  protected createClient(): MicroclusterClient {
    return new MicroclusterClient(this.#target);
  }
}

function isRejection(error: unknown): boolean {
  return isClientError(error) && (error.code === 'UNTRUSTED' || [401, 403].includes(error.status));
}
