/** The management server: the listener for people and scripts, with its URL, its names and its certificate. */
import { isIPv4 } from 'node:net';
import { hostname } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { clearInterval, currentDate, setInterval } from '@microcluster/dqlite/internal/timers';
import { errorMessage } from '../../errors/causes.js';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { Address } from '../../protocol/address.js';
import { interfaceOf, isLoopback, ownIps } from '../../protocol/member-address.js';
import type { ManagementSettings } from '../../settings/management-settings.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { SerialQueue } from '../../async/serial-queue.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { MANAGEMENT_LISTENER } from '../access/listener-names.js';
import type { ListenerSet } from '../listeners/listener-set.js';
import { installedNamesOf, managementKeyPair } from './management-certificate.js';

/** How often the certificate's files and expiry are checked, in milliseconds. */
const REFRESH_MS = 60_000;

export interface ManagementServerDeps {
  readonly settings: ManagementSettings;
  readonly virtualAddress?: string | undefined;
  readonly listenAddress?: string | undefined;
  readonly state: Pick<StateDirectory, 'path' | 'certificatesPath'>;
  readonly identity: Pick<MemberIdentity, 'name' | 'address'>;
  readonly listeners: Pick<ListenerSet, 'openManagement' | 'addressOf' | 'setKeyPair' | 'has'>;
  readonly logger: EventLogger;
}

/** The listener for people and scripts. It serves only the routes that declare a scope. */
export class ManagementServer {
  private readonly refreshes = new SerialQueue();
  private keyPair: KeyPair | undefined;
  private certificateNames: readonly string[] = [];
  private timer: NodeJS.Timeout | undefined;
  /** The message of the latest failed refresh, so that it is logged only once. */
  private lastFailure: string | undefined;

  /** @internal */
  constructor(private readonly deps: ManagementServerDeps) {}

  /** Whether the daemon has a management address. */
  get isEnabled(): boolean {
    return this.deps.settings.address !== undefined;
  }

  /** Whether the built-in users can log in, which is the option `management.users`. */
  get hasUsers(): boolean {
    return this.deps.settings.users === true;
  }

  /** Whether a machine without a cluster or founders shows the setup page, which is the option `management.setup`. */
  get hasSetup(): boolean {
    return this.deps.settings.setup === true;
  }

  /** @internal */
  get setupCodeFile(): string | undefined {
    return this.deps.settings.setupCodeFile;
  }

  /** The URL at which clients reach this member's server. It ends with `/`. `undefined` unless the server is listening. */
  get url(): string | undefined {
    const { settings } = this.deps;
    const { bound } = this;
    if (bound === undefined) return undefined;
    const host = this.reachableHost(bound);
    const authority = `${host.includes(':') ? `[${host}]` : host}:${bound.port}`;
    return settings.url ?? new URL(`${this.keyPair ? 'https' : 'http'}://${authority}`).href;
  }

  /**
   * The lowercase hex SHA-256 of the certificate at {@link url}. `undefined` without TLS, and if the URL has another
   * port than the server, because a proxy then presents its own certificate.
   */
  get fingerprint(): string | undefined {
    const { url, certificate } = this;
    if (url === undefined || certificate === undefined) return undefined;
    const isDirect = Number(new URL(url).port || 443) === this.bound?.port;
    return isDirect ? fingerprintOf(certificate) : undefined;
  }

  /**
   * The certificate that the server presents, in PEM.
   *
   * @internal
   */
  get certificate(): string | undefined {
    return this.keyPair?.certificate;
  }

  /**
   * The DNS names that are valid in the Host header, in lowercase. One may be a wildcard, such as `*.example.com`.
   *
   * @internal
   */
  get names(): readonly string[] {
    const { identity } = this.deps;
    const machine = hostname();
    const [short = machine] = machine.split('.');
    const member = Address.tryParse(identity.address)?.hostname ?? '';
    const names = ['localhost', machine, short, `${short}.local`, identity.name, member];
    return [
      ...names.map((name) => name.toLowerCase()),
      ...this.configuredNames,
      ...this.certificateNames,
    ];
  }

  /**
   * Starts listening, if the server is enabled. The daemon closes the listener together with the control socket.
   *
   * @throws MicroclusterError `INVALID_KEY_PAIR` or `MANAGEMENT_LISTEN_FAILED`
   * @internal
   */
  async open(): Promise<void> {
    const { settings, listeners, logger } = this.deps;
    if (settings.address === undefined) return;
    const { bind: address, tls } = settings.address;
    const keyPair = tls ? await this.loadKeyPair(address) : undefined;
    try {
      await listeners.openManagement({ address, ...(keyPair && { keyPair }) });
      if (keyPair !== undefined) this.present(keyPair);
    } catch (cause) {
      const reason = errorMessage(cause);
      throw new MicroclusterError('MANAGEMENT_LISTEN_FAILED', { address, reason }, { cause });
    }
    if (tls) this.timer = setInterval(() => void this.refreshCertificate(), REFRESH_MS).unref();
    logger.log({ event: 'management-server-opened', address: this.bound?.toString() });
  }

  /**
   * Presents the certificate that is on disk now, after renewing it if necessary. After a failure, which is logged, the
   * current certificate stays in use.
   *
   * @internal
   */
  refreshCertificate(): Promise<void> {
    return this.refreshes.run(async () => {
      const { listeners, logger } = this.deps;
      const { bound } = this;
      if (this.timer === undefined || bound === undefined) return;
      try {
        const keyPair = await this.loadKeyPair(bound.toString());
        this.lastFailure = undefined;
        if (isDeepStrictEqual(keyPair, this.keyPair) || !listeners.has(MANAGEMENT_LISTENER)) return;
        listeners.setKeyPair(MANAGEMENT_LISTENER, keyPair);
        this.present(keyPair);
        const fingerprint = fingerprintOf(keyPair.certificate);
        logger.log({ event: 'management-certificate-changed', fingerprint });
      } catch (error) {
        const isKnown = errorMessage(error) === this.lastFailure;
        this.lastFailure = errorMessage(error);
        if (!isKnown) logger.warn({ event: 'management-certificate-not-loaded', error });
      }
    });
  }

  /**
   * Stops renewing the certificate. Nothing is written to the state directory afterwards.
   *
   * @internal
   */
  async stopRenewing(): Promise<void> {
    clearInterval(this.timer);
    this.timer = undefined;
    await this.refreshes.run(() => Promise.resolve());
  }

  private present(keyPair: KeyPair): void {
    this.keyPair = keyPair;
    this.certificateNames = installedNamesOf(keyPair.certificate);
  }

  private get bound(): Address | undefined {
    return Address.tryParse(this.deps.listeners.addressOf(MANAGEMENT_LISTENER) ?? '');
  }

  private get configuredNames(): readonly string[] {
    const { hostNames, url } = this.deps.settings;
    if (url === undefined) return hostNames;
    return [...hostNames, new URL(url).hostname.replaceAll(/^\[|[\].]$/g, '')];
  }

  private loadKeyPair(address: string): Promise<KeyPair> {
    const { virtualAddress } = this.deps;
    const names = [this.reachableHost(Address.parse(address)), ...this.configuredNames];
    if (virtualAddress !== undefined) names.push(virtualAddress);
    return managementKeyPair(this.deps.state, names, currentDate());
  }

  /** A client cannot connect to a wildcard address. The member's own address is the one most likely to be routable. */
  private reachableHost(bound: Address): string {
    if (!bound.isWildcard) return bound.hostname;
    const member = Address.tryParse(this.deps.identity.address);
    const other = ownIps(this.deps).find((ip) => isIPv4(ip));
    if (member === undefined || member.isWildcard || (member.isIpv6 && !bound.isIpv6)) {
      return other ?? '127.0.0.1';
    }
    // Behind NAT, no interface has the member's IP. Otherwise, the machine has lost it.
    const isDirect =
      !member.isHostName && !isLoopback(member.toString()) && this.deps.listenAddress === undefined;
    const isLost = isDirect && interfaceOf(member.hostname) === undefined;
    return isLost ? (other ?? member.hostname) : member.hostname;
  }
}
