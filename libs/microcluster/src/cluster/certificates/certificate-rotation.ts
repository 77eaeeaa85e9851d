/** Rotates a certificate on all members in two phases, so that no request fails during the rotation. */
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { isGoPeer } from '../../client/peer-kind.js';
import { errorMessage } from '../../errors/causes.js';
import { isClientError } from '../../errors/client-error.js';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { encodeValue } from '../../protocol/parse-body.js';
import { keyPairSchema, type WireKeyPair } from '../../protocol/schemas.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { SerialQueue } from '../../async/serial-queue.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { Failpoints } from '../member/failpoints.js';
import { answersOf, type PeerAnswer, type Peers } from '../peers/peers.js';
import {
  ANNOUNCEMENT_TIMEOUT_MS,
  readinessOf,
  firstRejection,
  requireMajority,
  type Readiness,
} from './announcement.js';
import { requireValidIssuers } from './check-key-pair.js';
import { KeyRecipients, type KeyRecipientsDeps } from './key-recipients.js';
import { RESET_SUFFIX, type PendingCertificateUpdates } from './pending-certificate-updates.js';
import type { LocalCertificates } from './local-certificates.js';

export interface CertificateRotationDeps extends KeyRecipientsDeps {
  readonly args: ParsedDaemonArgs;
  readonly local: LocalCertificates;
  readonly peers: Peers;
  readonly pendingUpdates: PendingCertificateUpdates;
  readonly failpoints: Failpoints;
  readonly logger: EventLogger;
  /** Whether the database is open. If it is not, the rotation applies only to this member. */
  readonly isOpen: () => boolean;
}

/** For each member that does not have the new certificate yet, the reason. Empty if all members have it. */
export type RotationReport = Readonly<Record<string, string>>;

export interface RotationScope {
  /** Whether to rotate on all members, or only on this one. */
  readonly fanOut: boolean;
  /** For a local rotation only. See {@link LocalCertificates.replace}. */
  readonly replaces?: string | undefined;
}

export class CertificateRotation {
  private readonly queue = new SerialQueue();

  constructor(private readonly deps: CertificateRotationDeps) {}

  /**
   * Rotates the certificate `name` on this member and, with `fanOut`, on all members. First every member validates it
   * and accepts it in addition to the current one. Only then does any member present it. Offline members get it later.
   *
   * @throws MicroclusterError if the key pair is invalid, a member rejects it, or no majority is online. The
   * certificate is then unchanged on all members.
   */
  replace(name: string, wire: WireKeyPair, scope: RotationScope): Promise<RotationReport> {
    const recipients = new KeyRecipients(this.deps);
    return this.queue
      .run(() => this.run(name, wire, scope, recipients))
      .finally(() => recipients.close());
  }

  /** Returns a server to its default certificate. It needs no majority, because members do not verify that one. */
  reset(name: string, { fanOut }: RotationScope): Promise<RotationReport> {
    const { args, local, peers, pendingUpdates } = this.deps;
    return this.queue.run(async () => {
      await local.reset(name);
      if (!fanOut) return {};
      const members = peers.others();
      // Record all members first, so that the catch-up finishes an interrupted reset.
      await pendingUpdates.set(
        `${name}${RESET_SUFFIX}`,
        members.map((member) => member.name),
      );
      const timeoutMs = Math.min(ANNOUNCEMENT_TIMEOUT_MS, args.timeouts.request);
      const replies = await peers.callEach(members, (client) =>
        client.request('DELETE', certificatePath(name), { notification: true, timeoutMs }),
      );
      return this.report(name, replies, RESET_SUFFIX);
    });
  }

  private async run(
    name: string,
    wire: WireKeyPair,
    { fanOut, replaces }: RotationScope,
    recipients: KeyRecipients,
  ): Promise<RotationReport> {
    const { local, failpoints, logger } = this.deps;
    const pair = await local.check(name, wire);
    // Only before the distribution, because a member that catches up must accept what the others have.
    if (fanOut) {
      local.requireNoMemberKey(name, pair);
      requireValidIssuers(name, pair, currentDate());
    }
    if (!fanOut || !this.deps.isOpen()) {
      if (fanOut) logger.warn({ event: 'certificate-replaced-only-here', certificate: name });
      await local.replace(name, pair, replaces);
      return {};
    }
    let replies: PeerAnswer<unknown>[] = [];
    try {
      await local.announce(name, wire);
      await failpoints.reach('rotation:announced-here');
      replies = await this.announceTo(recipients, name, wire);
      this.requireConsent(replies);
      await failpoints.reach('rotation:announced');
      await local.replace(name, pair);
    } catch (error) {
      await this.withdraw(name, pair.certificate, replies);
      throw error;
    }
    await failpoints.reach('rotation:replaced-here');
    const ready = membersThat('ready', replies);
    const presented = await answersOf(ready, async (member) =>
      (await recipients.client(member)).updateCertificate(name, wire, { notification: true }),
    );
    const offline = replies.filter((reply) => readinessOf(reply) === 'offline');
    const report = await this.report(name, [...offline, ...presented]);
    await failpoints.reach('rotation:completed');
    return report;
  }

  /** Go members have no announcement endpoint, and take part only in the second phase. */
  private announceTo(
    recipients: KeyRecipients,
    name: string,
    wire: WireKeyPair,
  ): Promise<PeerAnswer<unknown>[]> {
    const body = encodeValue(keyPairSchema, wire);
    return answersOf(this.deps.peers.others(), async (member) => {
      const client = await recipients.client(member);
      await client.request('PUT', announcementPath(name), {
        body,
        notification: true,
        timeoutMs: Math.min(ANNOUNCEMENT_TIMEOUT_MS, this.deps.args.timeouts.request),
      });
    });
  }

  private requireConsent(replies: readonly PeerAnswer<unknown>[]): void {
    const rejection = firstRejection(replies);
    if (rejection !== undefined) {
      const { member, error } = rejection;
      const reason = `The member "${member.name}" rejected the certificate, and nothing was changed: ${errorMessage(error)}`;
      const status = isClientError(error) ? { status: error.status } : {};
      throw new MicroclusterError('FAILED', { reason }, { cause: error, ...status });
    }
    requireMajority(replies);
  }

  private async withdraw(
    name: string,
    certificate: string,
    replies: readonly PeerAnswer<unknown>[],
  ): Promise<void> {
    const { local, peers } = this.deps;
    await local.withdraw(name, certificate);
    await peers.callEach(membersThat('ready', replies), (client) =>
      client.request('DELETE', announcementPath(name), { notification: true }),
    );
  }

  private async report(
    name: string,
    replies: readonly PeerAnswer<unknown>[],
    suffix = '',
  ): Promise<RotationReport> {
    const { pendingUpdates, logger } = this.deps;
    const late: Record<string, string> = {};
    for (const reply of replies) {
      if (!('error' in reply)) continue;
      late[reply.member.name] = isGoPeer(reply.error)
        ? 'not updated, because a Go member does not support this change'
        : `not updated yet; it gets the certificate when it is back online: ${errorMessage(reply.error)}`;
      logger.warn({
        event: 'certificate-not-delivered',
        certificate: name,
        member: reply.member.name,
        error: reply.error,
      });
    }
    // A member that missed a new cluster certificate is detected because it presents the old certificate. A member that
    // missed an additional server's certificate must be recorded.
    if (name !== 'cluster') await pendingUpdates.set(`${name}${suffix}`, Object.keys(late));
    return late;
  }
}

export function certificatePath(name: string): string {
  return `/core/1.0/cluster/certificates/${encodeURIComponent(name)}`;
}

/** The path for announcing a certificate (`PUT`) and withdrawing the announcement (`DELETE`). */
export function announcementPath(name: string): string {
  return `/core/internal/certificates/${encodeURIComponent(name)}`;
}

function membersThat(
  readiness: Readiness,
  replies: readonly PeerAnswer<unknown>[],
): TrustedMember[] {
  return replies.filter((reply) => readinessOf(reply) === readiness).map(({ member }) => member);
}
