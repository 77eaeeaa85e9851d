/** Delivers certificates to members that were offline during a rotation. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { RequestOptions } from '../../client/exchange.js';
import { fetchCertificateOf } from '../../client/fetch-certificate.js';
import type { EventLogger } from '../../errors/log-events.js';
import { routeTo } from '../../settings/network-routes.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { loadKeyPair } from '../../state/certificates/key-pair-files.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { PeerRoundRobin } from '../peers/peer-round-robin.js';
import type { Peers } from '../peers/peers.js';
import { certificatePath } from './certificate-rotation.js';
import { wireOf } from './check-key-pair.js';
import { KeyRecipients, type KeyRecipientsDeps } from './key-recipients.js';
import { RESET_SUFFIX, type PendingCertificateUpdates } from './pending-certificate-updates.js';
import type { LocalCertificates } from './local-certificates.js';

export interface CatchUpDeps extends KeyRecipientsDeps {
  readonly args: ParsedDaemonArgs;
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly peers: Peers;
  readonly local: LocalCertificates;
  readonly pendingUpdates: PendingCertificateUpdates;
  readonly logger: EventLogger;
}

/** Which certificate a member presents. */
type Presented = 'current' | 'announced' | 'previous' | 'unknown' | 'unreachable';

/**
 * Every member that still knows a previous cluster certificate checks which one the others present, and sends the new
 * key pair to those that are behind. They cannot request it, because they no longer trust any peer's certificate. Once
 * all members present the new certificate, the previous one is forgotten.
 */
export class CertificateCatchUp {
  private readonly roundRobin = new PeerRoundRobin();
  private readonly warnedAbout = new Set<string>();

  constructor(private readonly deps: CatchUpDeps) {}

  /** Runs one round. A member that fails is retried in the next round. */
  async round(signal: AbortSignal): Promise<void> {
    const { identity, peers } = this.deps;
    await this.deliverAdditional(signal);
    if (!identity.hasCluster || identity.previousCertificates.length === 0) {
      return this.roundRobin.reset();
    }
    const current = fingerprintOf(identity.cluster.certificate);
    const members = this.roundRobin.next(identity.cluster, peers.others());
    // All peers were current a round ago, so forget the old certificate. Their connections have settled since.
    if (members.length === 0) await this.deps.local.forgetPrevious(current);
    const visit = async (member: TrustedMember): Promise<void> => {
      if ((await this.visit(member, signal)) === 'current') this.roundRobin.complete(member.name);
    };
    await Promise.all(members.map(visit));
  }

  private async visit(member: TrustedMember, signal: AbortSignal): Promise<Presented> {
    const { args, identity, logger } = this.deps;
    const bounded = anySignal(signal, timeLimit(args.timeouts.probe));
    let certificate: string;
    try {
      const { address } = member;
      const target = { address, checkRecipient: true, ...routeTo(address, args) };
      certificate = await fetchCertificateOf(target, bounded);
    } catch {
      return 'unreachable';
    }
    const what = classify(certificate, identity);
    if (what === 'unknown' && !this.warnedAbout.has(member.name)) {
      this.warnedAbout.add(member.name);
      logger.warn({ event: 'member-shows-unknown-certificate', member: member.name });
    }
    if (what === 'current') this.warnedAbout.delete(member.name);
    if (what === 'previous') {
      const query = { replaces: fingerprintOf(certificate) };
      try {
        await this.deliver(member, 'cluster', identity.cluster, { query, signal });
        logger.log({ event: 'certificate-caught-up', certificate: 'cluster', member: member.name });
      } catch (error) {
        logger.warn({ event: 'certificate-not-caught-up', member: member.name, error });
      }
    }
    return what;
  }

  private async deliver(
    member: TrustedMember,
    name: string,
    pair: KeyPair,
    options: RequestOptions,
  ): Promise<void> {
    // Ignore the dates, because the recipient's cluster certificate may have expired while it was offline.
    const recipients = new KeyRecipients(this.deps, { ignoresDates: true });
    try {
      const client = await recipients.client(member, options.signal);
      await client.updateCertificate(name, wireOf(pair), { ...options, notification: true });
    } finally {
      recipients.close();
    }
  }

  private async deliverReset(
    { address }: TrustedMember,
    name: string,
    options: RequestOptions,
  ): Promise<void> {
    await this.deps.peers.with(address, (client) =>
      client.request('DELETE', certificatePath(name), { ...options, notification: true }),
    );
  }

  private async deliverAdditional(signal: AbortSignal): Promise<void> {
    const { state, peers, pendingUpdates, logger } = this.deps;
    for (const [update, members] of Object.entries(await pendingUpdates.pending())) {
      const name = update.replace(RESET_SUFFIX, '');
      const wasReset = name !== update;
      for (const memberName of members) {
        // Reload it for each member, because it may have been rotated while the previous request was timing out.
        const pair = await loadKeyPair(state.certificatesPath, name);
        const member = peers.others().find((other) => other.name === memberName);
        // Missing files alone are no reason to delete the key pair of another member.
        if (member === undefined || (pair === undefined && !wasReset)) {
          await pendingUpdates.settle(update, memberName);
          continue;
        }
        try {
          const options = { signal, timeoutMs: this.deps.args.timeouts.probe };
          await (pair === undefined
            ? this.deliverReset(member, name, options)
            : this.deliver(member, name, pair, options));
          await pendingUpdates.settle(update, memberName);
          logger.log({ event: 'certificate-caught-up', certificate: name, member: memberName });
        } catch {
          // The member is still offline. The next round retries.
        }
      }
    }
  }
}

function classify(certificate: string, identity: MemberIdentity): Presented {
  const presented = fingerprintOf(certificate);
  if (presented === fingerprintOf(identity.cluster.certificate)) return 'current';
  const { nextCertificate } = identity;
  // Check this first: if the cluster is returning to a previous certificate, it is both announced and previous.
  if (nextCertificate !== undefined && presented === fingerprintOf(nextCertificate))
    return 'announced';
  return identity.previousCertificates.some((previous) => fingerprintOf(previous) === presented)
    ? 'previous'
    : 'unknown';
}
