/** Validates, announces, stores and activates this member's certificates. */
import { clearTimeout, currentDate, setTimeout } from '@microcluster/dqlite/internal/timers';
import type { OnApplicationShutdown } from '@nestjs/common';
import type { EventLogger } from '../../errors/log-events.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { CORE_LISTENER } from '../../http/access/listener-names.js';
import type { ListenerSet } from '../../http/listeners/listener-set.js';
import type { DeclaredServers } from '../../http/servers/declared-servers.js';
import { MANAGEMENT_CERTIFICATE } from '../../http/servers/management-certificate.js';
import type { ManagementServer } from '../../http/servers/management-server.js';
import type { ServerListeners } from '../../http/servers/server-listeners.js';
import type { WireKeyPair } from '../../protocol/schemas.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import { fingerprintOf, isSameCertificate } from '../../state/certificates/inspect.js';
import {
  loadKeyPair,
  removeKeyPair,
  writeKeyPair,
} from '../../state/certificates/key-pair-files.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { SerialQueue } from '../../async/serial-queue.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { Failpoints } from '../member/failpoints.js';
import { checkNewKeyPair, wireOf } from './check-key-pair.js';
import { announcedCertificates, previousCertificates } from './previous-certificates.js';
import { memberKeysOf, sharedKeyFault } from './shared-key.js';
import { successorOf } from './successor.js';

/** How long an announced certificate is accepted without being activated, in milliseconds. */
const ACCEPTANCE_TIMEOUT_MS = 120_000;
/** How long a replaced cluster certificate stays trusted, so that all members can switch and requests can finish. */
const OVERLAP_MS = 10_000;

export interface LocalCertificatesDeps {
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly trust: Pick<TrustStore, 'list'>;
  readonly declared: Pick<DeclaredServers, 'additionalNamed'>;
  readonly servers: Pick<ServerListeners, 'refreshCertificates'>;
  readonly management: Pick<ManagementServer, 'refreshCertificate'>;
  readonly listeners: Pick<ListenerSet, 'has' | 'setKeyPair'>;
  readonly failpoints: Failpoints;
  readonly logger: EventLogger;
  /** Whether this daemon belongs to a cluster. */
  readonly isMember: () => boolean;
  /** Applies the identity's current certificates to the database process and to open connections. */
  readonly refreshTrust: () => Promise<void>;
  /** Called after a rotation, with the old and the new fingerprint. */
  readonly onReplaced?: (name: string, from: string | undefined, to: string) => void;
}

/** Only one certificate can be announced at a time. A second announcement is rejected until the first is settled. */
export class LocalCertificates implements OnApplicationShutdown {
  private readonly queue = new SerialQueue();
  private acceptanceTimer: NodeJS.Timeout | undefined;
  private overlapTimer: NodeJS.Timeout | undefined;

  constructor(private readonly deps: LocalCertificatesDeps) {}

  /**
   * Validates the name and the key pair. Changes nothing.
   *
   * @throws MicroclusterError with the messages of protocol.md, "Certificates"
   */
  async check(name: string, wire: WireKeyPair): Promise<KeyPair> {
    if (/[/\\]|\.\./.test(name)) throw badRequest('Certificate name cannot be a path');
    const isOurs = name === 'cluster' || name === 'server';
    if (name === 'server' && this.deps.isMember()) {
      throw new MicroclusterError('FAILED', {
        reason: 'Cannot replace server certificate after initialization',
      });
    }
    if (!isOurs) this.requireServer(name);
    const requirements = { names: isOurs ? 'dns' : 'any', now: currentDate() } as const;
    return checkNewKeyPair(name, wire, requirements, name === 'server' ? 'client' : 'server');
  }

  /**
   * Rejects a key that is about to be shared with all members if it also identifies a member. Call this only before the
   * key is distributed: rejecting it later would isolate a member that was offline from those that have it.
   *
   * @throws MicroclusterError `BAD_REQUEST`
   */
  requireNoMemberKey(name: string, pair: KeyPair): void {
    if (name === 'server') return;
    const { identity, trust } = this.deps;
    const self = { name: identity.name, certificate: identity.server.certificate };
    const fault = sharedKeyFault(pair.certificate, memberKeysOf([self, ...trust.list()]));
    if (fault !== undefined) throw badRequest(`Failed to load TLS certificate "${name}": ${fault}`);
  }

  /**
   * Generates the new key pair for a rotation that supplies none.
   *
   * @throws MicroclusterError `BAD_REQUEST` unless `name` is `cluster`, and the errors of {@link successorOf}
   */
  async successor(name: string): Promise<WireKeyPair> {
    if (name !== 'cluster')
      throw badRequest(`The new certificate of "${name}" and its key are missing`);
    return wireOf(await successorOf(this.deps.identity.cluster.certificate));
  }

  /**
   * Phase one: accepts the new cluster certificate from peers. The announcement is also recorded on disk, because the
   * announcing member may crash just after it starts presenting the certificate, and the others may rotate to a third
   * one before it restarts.
   *
   * @throws MicroclusterError the errors of {@link check} and {@link requireNoMemberKey}, or `CONFLICT` while another
   * certificate is announced
   */
  async announce(name: string, wire: WireKeyPair): Promise<void> {
    const pair = await this.check(name, wire);
    this.requireNoMemberKey(name, pair);
    if (name !== 'cluster' || !this.deps.isMember()) return;
    await this.queue.run(() => this.acceptNext(pair));
  }

  /**
   * Withdraws the announcement, if there is one.
   *
   * @param certificate in PEM format. If given, the announcement of a different certificate is kept.
   */
  withdraw(name: string, certificate?: string): Promise<void> {
    return this.queue.run(async () => {
      const { nextCertificate } = this.deps.identity;
      if (name !== 'cluster' || nextCertificate === undefined) return;
      if (certificate !== undefined && !isSameCertificate(certificate, nextCertificate)) return;
      await this.clearAnnouncement();
      await this.recordAnnouncements((recorded) => without(recorded, nextCertificate));
    });
  }

  /**
   * Phase two: stores the key pair and presents it from now on.
   *
   * @param replaces the fingerprint of the outdated certificate that the sender saw on this member. If a different one
   * is active by now, it may be newer than `pair`, and nothing changes.
   */
  replace(name: string, pair: KeyPair, replaces?: string): Promise<void> {
    return this.queue.run(() => this.activate(name, pair, replaces));
  }

  /**
   * Deletes the key pair that was installed for a server, which then presents its default one.
   *
   * @throws MicroclusterError `BAD_REQUEST` unless `name` is the management server or an additional one
   */
  async reset(name: string): Promise<void> {
    const { state, servers, management, logger } = this.deps;
    if (name === 'cluster' || name === 'server') {
      throw badRequest(
        'Only the certificate of a server can be reset; replace this one with "microctl certificates renew"',
      );
    }
    this.requireServer(name);
    await this.queue.run(async () => {
      await removeKeyPair(state.certificatesPath, name);
      await servers.refreshCertificates();
      if (name === MANAGEMENT_CERTIFICATE) await management.refreshCertificate();
    });
    logger.log({ event: 'certificate-reset', certificate: name });
  }

  /**
   * Forgets the previous certificates. Does nothing if the certificate that all members presented has been
   * rotated since, or if a rotation is in progress.
   *
   * @param presentedByAll the fingerprint of that certificate
   */
  async forgetPrevious(presentedByAll: string): Promise<void> {
    const { state, identity, logger } = this.deps;
    if (this.queue.size > 0 || fingerprintOf(identity.cluster.certificate) !== presentedByAll)
      return;
    await this.queue.run(async () => {
      await previousCertificates.store(state.path, []);
      identity.previousCertificates = [];
    });
    logger.log({ event: 'previous-certificates-forgotten' });
  }

  private requireServer(name: string): void {
    if (name === MANAGEMENT_CERTIFICATE || this.deps.declared.additionalNamed(name)) return;
    throw badRequest(`No matching additional server found for "${name}"`);
  }

  private async acceptNext(pair: KeyPair): Promise<void> {
    const { identity } = this.deps;
    const announced = identity.nextCertificate;
    if (announced !== undefined && !isSameCertificate(announced, pair.certificate)) {
      throw new MicroclusterError('CONFLICT', {
        reason:
          `Another rotation of the cluster certificate is in progress on "${identity.name}"; retry when it has ` +
          'finished',
      });
    }
    identity.nextCertificate = pair.certificate;
    clearTimeout(this.acceptanceTimer);
    this.acceptanceTimer = setTimeout(() => {
      this.clearAnnouncement().catch((error: unknown) => {
        this.deps.logger.warn({ event: 'certificate-not-withdrawn', error });
      });
    }, ACCEPTANCE_TIMEOUT_MS).unref();
    await this.recordAnnouncements((recorded) => [
      ...without(recorded, pair.certificate),
      pair.certificate,
    ]);
    await this.deps.refreshTrust();
  }

  private async activate(name: string, pair: KeyPair, replaces?: string): Promise<void> {
    const { state, identity, servers, logger } = this.deps;
    const before = await this.activeFingerprint(name);
    if (replaces !== undefined && replaces !== before) return;
    const fingerprint = fingerprintOf(pair.certificate);
    if (name === 'cluster') {
      await this.replaceCluster(pair, { isLate: replaces !== undefined || fingerprint === before });
    } else if (name === 'server') {
      await writeKeyPair(state.path, 'server', pair);
      identity.server = pair;
      await servers.refreshCertificates();
    } else {
      await writeKeyPair(state.certificatesPath, name, pair);
      await servers.refreshCertificates();
      if (name === MANAGEMENT_CERTIFICATE) await this.deps.management.refreshCertificate();
    }
    logger.log({ event: 'certificate-replaced', certificate: name, fingerprint });
    if (fingerprint !== before) this.deps.onReplaced?.(name, before, fingerprint);
  }

  /** The fingerprint of the active certificate `name`; `undefined` if there is no dedicated one. */
  private async activeFingerprint(name: string): Promise<string | undefined> {
    const { identity, state } = this.deps;
    if (name === 'server') return fingerprintOf(identity.server.certificate);
    const isCluster = name === 'cluster';
    if (isCluster && identity.hasCluster) return fingerprintOf(identity.cluster.certificate);
    const directory = isCluster ? state.path : state.certificatesPath;
    const pair = await loadKeyPair(directory, name);
    return pair && fingerprintOf(pair.certificate);
  }

  /** Updates the recorded announcements. Peers record them too, so a full disk here does not fail the rotation. */
  private async recordAnnouncements(
    change: (recorded: readonly string[]) => readonly string[],
  ): Promise<void> {
    const { state, logger } = this.deps;
    try {
      const recorded = await announcedCertificates.load(state.path);
      await announcedCertificates.store(state.path, change(recorded));
    } catch (error) {
      logger.warn({ event: 'certificate-not-noted', error });
    }
  }

  private async clearAnnouncement(): Promise<void> {
    clearTimeout(this.acceptanceTimer);
    this.deps.identity.nextCertificate = undefined;
    await this.deps.refreshTrust();
  }

  /** The overlap does not wait for offline members: a holder of the old key could answer at their addresses. */
  private startOverlap(successor: string): void {
    const { identity, logger } = this.deps;
    const replaced = [identity.cluster.certificate, ...identity.overlappingCertificates];
    identity.overlappingCertificates = without(replaced, successor);
    clearTimeout(this.overlapTimer);
    this.overlapTimer = setTimeout(() => {
      identity.overlappingCertificates = [];
      this.deps.refreshTrust().then(
        () => logger.log({ event: 'certificate-overlap-ended' }),
        (error: unknown) => logger.error({ event: 'trust-update-failed', error }),
      );
    }, OVERLAP_MS).unref();
  }

  onApplicationShutdown(): void {
    clearTimeout(this.acceptanceTimer);
    clearTimeout(this.overlapTimer);
  }

  /** A late key pair may arrive after the announcement of its successor. That announcement is kept. */
  private async replaceCluster(
    pair: KeyPair,
    { isLate }: { readonly isLate: boolean },
  ): Promise<void> {
    const { state, identity, listeners, servers, failpoints } = this.deps;
    if (!this.deps.isMember()) {
      // A bootstrap will use this file. A join overwrites it.
      await writeKeyPair(state.path, 'cluster', pair);
      return;
    }
    const announced = await announcedCertificates.load(state.path);
    const next = identity.nextCertificate;
    const isOvertaken = isLate && next !== undefined && !isSameCertificate(next, pair.certificate);
    // Certificates that were announced earlier count as previous, so a member that presents one gets this pair. Later
    // announcements will replace this pair.
    const { earlier, later } = isOvertaken
      ? { earlier: without(announced, next), later: [next] }
      : splitAt(announced, pair.certificate);
    const replaced = [identity.cluster.certificate, ...identity.previousCertificates, ...earlier];
    const previous = without(replaced, pair.certificate);
    await previousCertificates.store(state.path, previous);
    await failpoints.reach('rotation:previous-stored');
    await writeKeyPair(state.path, 'cluster', pair);
    await announcedCertificates.store(state.path, later);
    await failpoints.reach('rotation:pair-stored');
    identity.previousCertificates = previous;
    this.startOverlap(pair.certificate);
    identity.cluster = pair;
    if (!isOvertaken) {
      clearTimeout(this.acceptanceTimer);
      identity.nextCertificate = undefined;
    }
    if (listeners.has(CORE_LISTENER)) listeners.setKeyPair(CORE_LISTENER, pair);
    await servers.refreshCertificates();
    await this.deps.refreshTrust();
  }
}

function without(certificates: readonly string[], one: string): string[] {
  return certificates.filter((certificate) => !isSameCertificate(certificate, one));
}

/** Splits the list into the certificates before and after `one`. If `one` is not listed, all count as earlier. */
function splitAt(
  certificates: readonly string[],
  one: string,
): Record<'earlier' | 'later', readonly string[]> {
  const place = certificates.findIndex((certificate) => isSameCertificate(certificate, one));
  if (place === -1) return { earlier: certificates, later: [] };
  return { earlier: certificates.slice(0, place), later: certificates.slice(place + 1) };
}
