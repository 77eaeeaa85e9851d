/** Rotates the certificate that identifies this member to its peers, without a moment in which they distrust it. */
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { errorMessage } from '../../errors/causes.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import type { WireKeyPair } from '../../protocol/schemas.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { generateKeyPair, type KeyPair } from '../../state/certificates/generate.js';
import { dnsNamesOf } from '../../state/certificates/inspect.js';
import { loadAdditionalKeyPairs } from '../../state/certificates/key-pair-files.js';
import { SerialQueue } from '../../async/serial-queue.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { Peers } from '../peers/peers.js';
import type { CoreTables } from '../records/core-tables.js';
import { ANNOUNCEMENT_TIMEOUT_MS, firstRejection, requireMajority } from './announcement.js';
import { checkNewKeyPair } from './check-key-pair.js';
import { pendingIdentityFile } from './pending-identity.js';
import { settleIdentity, type SettleIdentityDeps } from './settle-identity.js';
import { sharedKeysOf, memberKeysOf, sharedKeyFault } from './shared-key.js';

/** Both certificates are trusted for at least this many milliseconds after the announcement. */
const SHORTEST_OVERLAP = 120_000;

export interface IdentityRotationDeps extends SettleIdentityDeps {
  readonly args: ParsedDaemonArgs;
  readonly state: StateDirectory;
  readonly trust: TrustStore;
  readonly peers: Peers;
  readonly coreTables: CoreTables;
  /** Makes the database process dial with the identity's current certificate. */
  readonly refreshTrust: () => Promise<void>;
}

/**
 * A rotation has four idempotent steps:
 *
 * 1. All reachable members trust both certificates.
 * 2. The new key pair is stored next to the current one.
 * 3. The new certificate is written to the member table.
 * 4. This member starts to use it.
 *
 * Peers, including those that were offline, read it from the table at their next heartbeat.
 */
export class IdentityRotation {
  private readonly queue = new SerialQueue();

  constructor(private readonly deps: IdentityRotationDeps) {}

  /**
   * Rotates this member's key pair.
   *
   * @param wire the new key pair; generated if omitted
   * @throws MicroclusterError 400 if the key pair is invalid, or 503 if the database is closed or no majority is
   * online. Nothing has changed in these cases.
   */
  replace(wire?: WireKeyPair): Promise<void> {
    return this.queue.run(() => this.run(wire));
  }

  /**
   * Temporarily trusts the PEM `certificate`, to which the member `name` is rotating, in addition to its current one.
   */
  trustTemporarily(name: string, certificate: string): void {
    // The overlap must outlast a few missed heartbeats.
    const overlap = Math.max(SHORTEST_OVERLAP, 4 * this.deps.args.heartbeatIntervalMs);
    this.deps.trust.announce(name, certificate, overlap);
  }

  private async run(wire: WireKeyPair | undefined): Promise<void> {
    const { identity, coreTables, state, failpoints } = this.deps;
    await this.settle();
    const pair = await this.pairFor(wire);
    await this.announce(pair.certificate);
    await failpoints.reach('identity:announced');
    await pendingIdentityFile.write(state.path, pair);
    await failpoints.reach('identity:pair-kept');
    try {
      await coreTables.write(async ({ members }) => {
        const row = await members.byName(identity.name);
        if (row === undefined) throw new MicroclusterError('MEMBER_REMOVED', identity);
        await members.replaceCertificate(row.id, pair.certificate);
      });
    } catch (error) {
      // Check the table, because the write may have been committed anyway. If it cannot be read now, the next start
      // checks it.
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
    const requirements = { names: 'dns', now: currentDate() } as const;
    const pair = await checkNewKeyPair('server', wire, requirements, 'client');
    if (!dnsNamesOf(pair.certificate).includes(name)) {
      throw badRequest(
        `The certificate has no DNS name "${name}", the name of this member; add it to the alternative names`,
      );
    }
    const fault = sharedKeyFault(pair.certificate, [
      ...sharedKeysOf(
        identity.knownClusterCertificates,
        await loadAdditionalKeyPairs(state.certificatesPath, 'skip'),
      ),
      ...memberKeysOf(trust.list().filter((member) => member.name !== name)),
    ]);
    if (fault !== undefined) {
      const reason = `The certificate cannot be used for "${name}": ${fault}`;
      throw badRequest(reason);
    }
    return pair;
  }

  /** Go members cannot trust two certificates. They get the new one with the next heartbeat. */
  private async announce(certificate: string): Promise<void> {
    const { identity, peers, args } = this.deps;
    this.trustTemporarily(identity.name, certificate);
    const replies = await peers.callEach(peers.others(), (client) =>
      client.request('PUT', `/core/internal/truststore/${encodeURIComponent(identity.name)}`, {
        body: { certificate },
        notification: true,
        timeoutMs: Math.min(ANNOUNCEMENT_TIMEOUT_MS, args.timeouts.request),
      }),
    );
    requireMajority(replies);
    const rejection = firstRejection(replies);
    if (rejection === undefined) return;
    const { member, error } = rejection;
    const reason = `The member "${member.name}" rejected the new certificate, and nothing was changed: ${errorMessage(error)}`;
    throw new MicroclusterError('FAILED', { reason }, { cause: error });
  }

  /** Completes or discards a pending rotation. @returns whether this member now uses a different certificate */
  private async settle(): Promise<boolean> {
    const { identity, coreTables, trust } = this.deps;
    const row = await coreTables.read(({ members }) => members.byName(identity.name));
    if (!(await settleIdentity(this.deps, row?.certificate))) return false;
    const { name, address, server } = identity;
    const others = trust.list().filter((member) => member.name !== name);
    await trust.replace([...others, { name, address, certificate: server.certificate }]);
    await this.deps.refreshTrust();
    return true;
  }
}
