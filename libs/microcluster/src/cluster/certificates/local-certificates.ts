/** The certificates of this member: checking, announcing, replacing and showing a new one. */
import { clearTimeout, currentDate, setTimeout } from '@microcluster/dqlite/timers';
import type { LoggerService } from '@nestjs/common';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CORE_LISTENER } from '../../http/access/listener-names.js';
import type { ListenerSet } from '../../http/listeners/listener-set.js';
import type { DeclaredServers } from '../../http/servers/declared-servers.js';
import type { ServerListeners } from '../../http/servers/server-listeners.js';
import type { WireKeyPair } from '../../protocol/schemas.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import { fingerprintOf, isSameCertificate } from '../../state/certificates/inspect.js';
import { loadKeyPair, writeKeyPair } from '../../state/certificates/key-pair-files.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { SerialQueue } from '../../state/serial-queue.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { Failpoints } from '../member/failpoints.js';
import { checkNewKeyPair, wireOf } from './check-key-pair.js';
import {
  loadAnnouncedCertificates,
  storeAnnouncedCertificates,
  storePreviousCertificates,
} from './previous-certificates.js';
import { ownKeysOf, sharedKeyFault } from './shared-key.js';
import { successorOf } from './successor.js';

/** How long an announced certificate is accepted without being put into force, milliseconds. */
const ACCEPTANCE_LIMIT = 120_000;

export interface LocalCertificatesDeps {
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly trust: Pick<TrustStore, 'list'>;
  readonly declared: Pick<DeclaredServers, 'additionalNamed'>;
  readonly servers: Pick<ServerListeners, 'refreshCertificates'>;
  readonly listeners: Pick<ListenerSet, 'has' | 'setKeyPair'>;
  readonly failpoints: Failpoints;
  readonly logger: LoggerService;
  /** Whether this daemon belongs to a cluster. */
  readonly isMember: () => boolean;
  /** Makes the replication dial and serve with the identity's present certificates. */
  readonly refreshTrust: () => Promise<void>;
  /** Told when another certificate is in force, with the fingerprints of both. */
  readonly onReplaced?: (name: string, from: string | undefined, to: string) => void;
}

/** One certificate at a time is announced; a second announcement has to wait until the first is settled. */
export class LocalCertificates {
  private readonly queue = new SerialQueue();
  private forgetting: NodeJS.Timeout | undefined;

  constructor(private readonly deps: LocalCertificatesDeps) {}

  /**
   * Checks name and pair.
   *
   * @throws MicroclusterError with the texts of protocol.md, "Certificates"; nothing has changed then
   */
  async check(name: string, wire: WireKeyPair): Promise<KeyPair> {
    if (/[/\\]|\.\./.test(name)) badRequest('Certificate name cannot be a path');
    const isOurs = name === 'cluster' || name === 'server';
    if (name === 'server' && this.deps.isMember()) {
      throw new MicroclusterError('FAILED', {
        reason: 'Cannot replace server certificate after initialization',
      });
    }
    if (!isOurs && this.deps.declared.additionalNamed(name) === undefined) {
      badRequest(`No matching additional server found for "${name}"`);
    }
    const demands = { names: isOurs ? 'dns' : 'any', now: currentDate() } as const;
    return checkNewKeyPair(name, wire, demands, name === 'server' ? 'client' : 'server');
  }

  /**
   * Makes sure that no member is known by the key that all members are about to get. Only before they have it: one that
   * was away would be cut off from those that have.
   *
   * @throws MicroclusterError `BAD_REQUEST`
   */
  requireNoOwnKey(name: string, pair: KeyPair): void {
    if (name === 'server') return;
    const { identity, trust } = this.deps;
    const self = { name: identity.name, certificate: identity.server.certificate };
    const fault = sharedKeyFault(pair.certificate, ownKeysOf([self, ...trust.list()]));
    if (fault !== undefined) badRequest(`Failed to load TLS certificate "${name}": ${fault}`);
  }

  /**
   * The pair that is to replace the certificate `name` where none was given.
   *
   * @throws MicroclusterError `BAD_REQUEST` for any but that of the cluster, and as {@link successorOf}
   */
  async successor(name: string): Promise<WireKeyPair> {
    if (name !== 'cluster') badRequest(`The new certificate of "${name}" and its key are missing`);
    return wireOf(await successorOf(this.deps.identity.cluster.certificate));
  }

  /**
   * First phase: from now on members may show the new cluster certificate. It is noted, in case that the member which
   * has announced it ends when it shows it, and others replace the certificate by another one before it is back.
   *
   * @throws MicroclusterError as {@link check} and {@link requireNoOwnKey}, or `CONFLICT` while another one is announced
   */
  async announce(name: string, wire: WireKeyPair): Promise<void> {
    const pair = await this.check(name, wire);
    this.requireNoOwnKey(name, pair);
    if (name !== 'cluster' || !this.deps.isMember()) return;
    await this.queue.run(() => this.acceptNext(pair));
  }

  /**
   * Takes an announcement back; without one, does nothing.
   *
   * @param certificate PEM; the announcement of another one stays
   */
  withdraw(name: string, certificate?: string): Promise<void> {
    return this.queue.run(async () => {
      const { nextCertificate } = this.deps.identity;
      if (name !== 'cluster' || nextCertificate === undefined) return;
      if (certificate !== undefined && !isSameCertificate(certificate, nextCertificate)) return;
      await this.refuseNext();
      await this.note((noted) => without(noted, nextCertificate));
    });
  }

  /**
   * Second phase: the pair is stored and shown from now on. Open connections keep theirs.
   *
   * @param replaces the fingerprint by which the sender has found this member to be behind. Nothing changes where another
   *   certificate is in force by now, which may be newer than `pair`
   */
  replace(name: string, pair: KeyPair, replaces?: string): Promise<void> {
    return this.queue.run(() => this.putIntoForce(name, pair, replaces));
  }

  /**
   * No longer accepts the replaced certificates, unless the one that all members were seen with has become one of them
   * or may be about to.
   *
   * @param shownByAll its fingerprint
   */
  async forgetPrevious(shownByAll: string): Promise<void> {
    const { state, identity, logger } = this.deps;
    if (!this.queue.isIdle || fingerprintOf(identity.cluster.certificate) !== shownByAll) return;
    await this.queue.run(async () => {
      await storePreviousCertificates(state.path, []);
      identity.previousCertificates = [];
      await this.deps.refreshTrust();
    });
    logger.log({ event: 'previous-certificates-forgotten' });
  }

  private async acceptNext(pair: KeyPair): Promise<void> {
    const { identity } = this.deps;
    const announced = identity.nextCertificate;
    if (announced !== undefined && !isSameCertificate(announced, pair.certificate)) {
      throw new MicroclusterError('CONFLICT', {
        reason: `Another replacement of the cluster certificate is in progress on "${identity.name}"; try again when it is done`,
      });
    }
    identity.nextCertificate = pair.certificate;
    clearTimeout(this.forgetting);
    this.forgetting = setTimeout(() => {
      this.refuseNext().catch((error: unknown) => {
        this.deps.logger.warn({ event: 'certificate-not-withdrawn', error });
      });
    }, ACCEPTANCE_LIMIT).unref();
    await this.note((noted) => [...without(noted, pair.certificate), pair.certificate]);
    await this.deps.refreshTrust();
  }

  private async putIntoForce(name: string, pair: KeyPair, replaces?: string): Promise<void> {
    const { state, identity, servers, logger } = this.deps;
    const before = await this.fingerprintInForce(name);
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
    }
    logger.log({ event: 'certificate-replaced', certificate: name, fingerprint });
    if (fingerprint !== before) this.deps.onReplaced?.(name, before, fingerprint);
  }

  /** Of the certificate that `name` stands for until now; `undefined` when there is none of its own. */
  private async fingerprintInForce(name: string): Promise<string | undefined> {
    const { identity, state } = this.deps;
    if (name === 'server') return fingerprintOf(identity.server.certificate);
    const isCluster = name === 'cluster';
    if (isCluster && identity.hasCluster) return fingerprintOf(identity.cluster.certificate);
    const directory = isCluster ? state.path : state.certificatesPath;
    const pair = await loadKeyPair(directory, name);
    return pair && fingerprintOf(pair.certificate);
  }

  /** Changes what is noted of announcements. The others have notes as well, so a full disk here does not stop them. */
  private async note(change: (noted: readonly string[]) => readonly string[]): Promise<void> {
    const { state, logger } = this.deps;
    try {
      const noted = await loadAnnouncedCertificates(state.path);
      await storeAnnouncedCertificates(state.path, change(noted));
    } catch (error) {
      logger.warn({ event: 'certificate-not-noted', error });
    }
  }

  private async refuseNext(): Promise<void> {
    clearTimeout(this.forgetting);
    this.deps.identity.nextCertificate = undefined;
    await this.deps.refreshTrust();
  }

  /** A pair that is late may have been overtaken by the announcement of the next one, which stays in force. */
  private async replaceCluster(
    pair: KeyPair,
    { isLate }: { readonly isLate: boolean },
  ): Promise<void> {
    const { state, identity, listeners, servers, failpoints } = this.deps;
    if (!this.deps.isMember()) {
      // The bootstrap finds it there; a join brings its own.
      await writeKeyPair(state.path, 'cluster', pair);
      return;
    }
    const announced = await loadAnnouncedCertificates(state.path);
    const next = identity.nextCertificate;
    const isOvertaken = isLate && next !== undefined && !isSameCertificate(next, pair.certificate);
    // Whoever shows one that was announced earlier is to be sent this one; one that was announced later will replace it.
    const { earlier, later } = isOvertaken
      ? { earlier: without(announced, next), later: [next] }
      : splitAt(announced, pair.certificate);
    const replaced = [identity.cluster.certificate, ...identity.previousCertificates, ...earlier];
    const previous = without(replaced, pair.certificate);
    await storePreviousCertificates(state.path, previous);
    await failpoints.reach('rotation:previous-stored');
    await writeKeyPair(state.path, 'cluster', pair);
    await storeAnnouncedCertificates(state.path, later);
    await failpoints.reach('rotation:pair-stored');
    identity.previousCertificates = previous;
    identity.cluster = pair;
    if (!isOvertaken) {
      clearTimeout(this.forgetting);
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

/** Those before and after `one`; all are earlier than one that is not among them. */
function splitAt(
  certificates: readonly string[],
  one: string,
): Record<'earlier' | 'later', readonly string[]> {
  const place = certificates.findIndex((certificate) => isSameCertificate(certificate, one));
  if (place === -1) return { earlier: certificates, later: [] };
  return { earlier: certificates.slice(0, place), later: certificates.slice(place + 1) };
}

function badRequest(reason: string): never {
  throw new MicroclusterError('BAD_REQUEST', { reason });
}
