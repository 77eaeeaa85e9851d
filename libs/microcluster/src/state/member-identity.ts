/** This member's name, address and key pairs. */
import type { TlsIdentity } from '@microcluster/dqlite';
import { MicroclusterError } from '../errors/microcluster-error.js';
import type { KeyPair } from './certificates/generate.js';
import { fingerprintOf } from './certificates/inspect.js';

/** Kept in memory. Before initialization, the name is the host name, and there is no address or cluster key pair. */
export class MemberIdentity {
  /** The member's name; the host name before initialization. */
  name: string;
  /** The `ip:port` of the Core API listener. Before initialization it is the pre-init address, or `''`. */
  address: string;
  /** The key pair that identifies this member to the other members. */
  server: KeyPair;
  /** Whether {@link server} may have come with a disk image, because no hardware identifies this machine. */
  mayBeCopy = false;
  /** The key pair that all members share and present on the Core API listener. */
  private clusterPair: KeyPair | undefined;

  constructor(initial: { name: string; address: string; server: KeyPair; cluster?: KeyPair }) {
    this.name = initial.name;
    this.address = initial.address;
    this.server = initial.server;
    this.clusterPair = initial.cluster;
  }

  /**
   * The cluster's key pair.
   * @throws MicroclusterError `NOT_INITIALISED` before bootstrap or join
   */
  get cluster(): KeyPair {
    if (this.clusterPair === undefined) {
      throw new MicroclusterError('NOT_INITIALISED', {}, { reason: 'NOT_IN_CLUSTER' });
    }
    return this.clusterPair;
  }

  set cluster(pair: KeyPair) {
    this.clusterPair = pair;
  }

  /** Replaced cluster certificates that another member may still present, in PEM. */
  previousCertificates: readonly string[] = [];
  /** Replaced cluster certificates that are still trusted, for a few seconds after a rotation, in PEM. */
  overlappingCertificates: readonly string[] = [];
  /** An announced cluster certificate that members may start to present soon, in PEM. */
  nextCertificate: string | undefined;

  /** The certificates that this member accepts when it connects to another member, in PEM. The current one is first. */
  get trustedClusterCertificates(): readonly string[] {
    const { certificate } = this.cluster;
    const next = this.nextCertificate === undefined ? [] : [this.nextCertificate];
    return [...new Set([certificate, ...next, ...this.overlappingCertificates])];
  }

  /** Also has the previous certificates. Their keys may be compromised, so use it only to update a member. */
  get knownClusterCertificates(): readonly string[] {
    return [...new Set([...this.trustedClusterCertificates, ...this.previousCertificates])];
  }

  /** Whether one of {@link trustedClusterCertificates} has this fingerprint. */
  trustsServer(fingerprint: string): boolean {
    return this.hasCluster && this.includes(this.trustedClusterCertificates, fingerprint);
  }

  /** Whether one of {@link overlappingCertificates} has this fingerprint. */
  isOverlapping(fingerprint: string): boolean {
    return this.includes(this.overlappingCertificates, fingerprint);
  }

  private includes(certificates: readonly string[], fingerprint: string): boolean {
    return certificates.some((pem) => fingerprintOf(pem) === fingerprint);
  }

  get hasCluster(): boolean {
    return this.clusterPair !== undefined;
  }

  /** The server key pair, in the form that outgoing database connections present as their client certificate. */
  get clientIdentity(): TlsIdentity {
    return { certificate: this.server.certificate, privateKey: this.server.privateKey };
  }

  /** Returns to the uninitialized state, with a new server key pair. */
  reset(to: { name: string; address: string; server: KeyPair }): void {
    this.name = to.name;
    this.address = to.address;
    this.server = to.server;
    this.clusterPair = undefined;
    this.previousCertificates = [];
    this.overlappingCertificates = [];
    this.nextCertificate = undefined;
  }
}
