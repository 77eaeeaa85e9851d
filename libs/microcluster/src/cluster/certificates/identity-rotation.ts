/** Replaces this member's own certificate, by which the others believe it, without a moment in which they do not. */
import { currentDate } from '@microcluster/dqlite/timers';
import type { LoggerService } from '@nestjs/common';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { WireKeyPair } from '../../protocol/schemas.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { generateKeyPair, type KeyPair } from '../../state/certificates/generate.js';
import { dnsNamesOf } from '../../state/certificates/inspect.js';
import { loadAdditionalKeyPairs } from '../../state/certificates/key-pair-files.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { SerialQueue } from '../../state/serial-queue.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { Failpoints } from '../member/failpoints.js';
import type { Peers } from '../peers/peers.js';
import type { ClusterRecords } from '../records/cluster-records.js';
import { ANSWER_LIMIT, refusalIn, requireMajority } from './announcement.js';
import { checkNewKeyPair } from './check-key-pair.js';
import { writePendingIdentity } from './pending-identity.js';
import { settleIdentity } from './settle-identity.js';
import { commonKeysOf, ownKeysOf, sharedKeyFault } from './shared-key.js';

/** Both certificates are believed at least so long after the announcement, milliseconds. */
const SHORTEST_OVERLAP = 120_000;

export interface IdentityRotationDeps {
  readonly args: ParsedDaemonArgs;
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly trust: TrustStore;
  readonly peers: Peers;
  readonly records: ClusterRecords;
  readonly failpoints: Failpoints;
  readonly logger: LoggerService;
  /** Makes the replication dial with the identity's present certificate. */
  readonly refreshTrust: () => Promise<void>;
}

/**
 * Four steps, each of which can be repeated: all members that can be reached believe both certificates; the
 * new pair is kept beside the present one; the member table gets the new certificate; this member uses it.
 * The others learn from the table, by the next heartbeat, as do those that were away.
 */
export class IdentityRotation {
  private readonly queue = new SerialQueue();

  constructor(private readonly deps: IdentityRotationDeps) {}

  /**
   * @param wire the new pair; without one it is made here
   * @throws MicroclusterError 400 for a pair that cannot be used, 503 without a database or when most members
   *   are away; nothing has changed then
   */
  replace(wire?: WireKeyPair): Promise<void> {
    return this.queue.run(() => this.run(wire));
  }

  /** Another member is about to replace its certificate by `certificate`, PEM: both are believed for a while. */
  believe(name: string, certificate: string): void {
    // A member that misses a heartbeat or two must not lose sight of it.
    const overlap = Math.max(SHORTEST_OVERLAP, 4 * this.deps.args.heartbeatIntervalMs);
    this.deps.trust.announce(name, certificate, overlap);
  }

  private async run(wire: WireKeyPair | undefined): Promise<void> {
    const { identity, records, state, failpoints } = this.deps;
    await this.settle();
    const pair = await this.pairFor(wire);
    await this.announce(pair.certificate);
    await failpoints.reach('identity:announced');
    await writePendingIdentity(state.path, pair);
    await failpoints.reach('identity:pair-kept');
    try {
      await records.write(async ({ members }) => {
        const row = await members.byName(identity.name);
        if (row === undefined) throw new MicroclusterError('MEMBER_REMOVED', identity);
        await members.replaceCertificate(row.id, pair.certificate);
      });
    } catch (error) {
      // It may have been committed all the same; where the table cannot tell now, the next start asks it.
      if (!(await this.settle())) throw error;
      return;
    }
    await failpoints.reach('identity:row-written');
    await this.settle();
    await failpoints.reach('identity:completed');
  }

  private async pairFor(wire: WireKeyPair | undefined): Promise<KeyPair> {
    const { identity, trust, state } = this.deps;
    const { name } = identity;
    if (wire === undefined) return generateKeyPair({ commonName: name });
    const demands = { names: 'dns', now: currentDate() } as const;
    const pair = await checkNewKeyPair('server', wire, demands, 'client');
    if (!dnsNamesOf(pair.certificate).includes(name)) {
      throw new MicroclusterError('BAD_REQUEST', {
        reason: `The certificate has no DNS name "${name}", the name of this member; add it to the alternative names`,
      });
    }
    const fault = sharedKeyFault(pair.certificate, [
      ...commonKeysOf(
        identity.trustedCluster,
        await loadAdditionalKeyPairs(state.certificatesPath, 'leave out'),
      ),
      ...ownKeysOf(trust.list().filter((member) => member.name !== name)),
    ]);
    if (fault !== undefined) {
      const reason = `The certificate cannot be that of "${name}": ${fault}`;
      throw new MicroclusterError('BAD_REQUEST', { reason });
    }
    return pair;
  }

  /** Members of the original cannot believe two certificates (404, 501); they follow the next heartbeat. */
  private async announce(certificate: string): Promise<void> {
    const { identity, peers, args } = this.deps;
    this.believe(identity.name, certificate);
    const replies = await peers.ask(peers.others(), (client) =>
      client.request('PUT', `/core/internal/truststore/${encodeURIComponent(identity.name)}`, {
        body: { certificate },
        notification: true,
        timeoutMs: Math.min(ANSWER_LIMIT, args.timeouts.request),
      }),
    );
    requireMajority(replies);
    const refusal = refusalIn(replies);
    if (refusal === undefined) return;
    const { member, error } = refusal;
    const reason = `The member "${member.name}" refused the new certificate, and nothing was changed: ${errorMessage(error)}`;
    throw new MicroclusterError('FAILED', { reason }, { cause: error });
  }

  /** @returns whether this member uses a new certificate now */
  private async settle(): Promise<boolean> {
    const { identity, records, trust } = this.deps;
    const row = await records.read(({ members }) => members.byName(identity.name));
    if (!(await settleIdentity(this.deps, row?.certificate))) return false;
    const { name, address, server } = identity;
    const others = trust.list().filter((member) => member.name !== name);
    await trust.replace([...others, { name, address, certificate: server.certificate }]);
    await this.deps.refreshTrust();
    return true;
  }
}
