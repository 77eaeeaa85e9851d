/** Manages the network listeners other than the Core API's: pre-init, formation and the additional servers. */
import type { EventLogger } from '../../errors/log-events.js';
import { isSocketPath } from '../../protocol/address.js';
import type { ServerConfigs } from '../../protocol/schemas.js';
import { coreListenAddress } from '../../settings/member-addresses.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import { loadKeyPair } from '../../state/certificates/key-pair-files.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { SerialQueue } from '../../async/serial-queue.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { FORMATION_LISTENER, PRE_INIT_LISTENER } from '../access/listener-names.js';
import type { ListenerSet } from '../listeners/listener-set.js';
import type { DeclaredServer, DeclaredServers } from './declared-servers.js';
import {
  changesBetween,
  independentAddresses,
  planListeners,
  type ListenerAddresses,
} from './listener-plan.js';
import { chooseCertificate } from './server-certificate.js';

/** The listeners that exist only before initialization. They present the member certificate. */
const BEFORE_INIT = [PRE_INIT_LISTENER, FORMATION_LISTENER];

export interface ServerListenersDeps {
  readonly args: ParsedDaemonArgs;
  readonly declared: DeclaredServers;
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly listeners: ListenerSet;
  readonly logger: EventLogger;
}

/** Opens and closes these listeners as the daemon's state and their configuration change. */
export class ServerListeners {
  private readonly open = new Map<string, string>();
  private readonly queue = new SerialQueue();
  private initialized = false;
  private closedPublic: readonly string[] = [];

  constructor(private readonly deps: ServerListenersDeps) {}

  /** The servers that are listening now, at a declared or a configured address. */
  get listening(): ServerConfigs {
    return Object.fromEntries([...this.open].map(([name, address]) => [name, { address }]));
  }

  /**
   * The public servers that would be open at their declared address, but are closed. It is updated after each change,
   * so it never lists a server that is only moving or shutting down.
   */
  get closedPublicServers(): readonly string[] {
    return this.closedPublic;
  }

  /** @throws MicroclusterError `SERVER_SETTINGS` if a declared address equals the Core API's address */
  checkCoreAddress(address: string): void {
    this.deps.declared.checkAddresses(address);
  }

  /**
   * Opens the pre-init and formation listeners, if they are configured, and the additional servers that run before
   * initialization. It is also called after a failed initialization and after a reset.
   */
  async openBeforeInit(): Promise<void> {
    const { args, identity } = this.deps;
    this.initialized = false;
    if (args.preInitListenAddress !== undefined) {
      identity.address = args.preInitListenAddress;
      await this.openUninitialized(PRE_INIT_LISTENER, args.preInitListenAddress);
    }
    if (args.formation !== undefined) {
      const address = coreListenAddress(args.formation.address, args);
      await this.openUninitialized(FORMATION_LISTENER, address);
    }
    await this.reconcile({});
  }

  /**
   * Stops accepting connections on the pre-init and formation listeners, and lets their in-flight requests finish.
   *
   * @param after starts the drain timeout. Default: it starts now.
   */
  retirePreInit(after?: AbortSignal): void {
    const { args, listeners } = this.deps;
    for (const name of BEFORE_INIT) listeners.retire(name, { drainMs: args.timeouts.ready }, after);
  }

  /**
   * Opens the servers that are declared or configured in `daemon.yaml`. Call it on a member, once the Core API is
   * listening.
   */
  async openAsMember(): Promise<void> {
    this.initialized = true;
    this.retirePreInit();
    const config = await this.deps.state.readDaemonConfig();
    await this.reconcile(config?.servers ?? {});
  }

  /**
   * Opens, moves and closes additional listeners to match `configured`. Unchanged listeners are not touched. The change
   * is atomic.
   *
   * @param commit runs when all new listeners are open. If it fails, the change is rolled back.
   * @throws MicroclusterError `LISTENER_ALREADY_RUNNING`, `LISTEN_FAILED`, `INVALID_KEY_PAIR`
   */
  reconcile(
    configured: ServerConfigs,
    commit: () => Promise<void> = async () => undefined,
  ): Promise<void> {
    return this.queue.run(async () => {
      try {
        await this.change(this.planned(configured), commit);
      } finally {
        this.closedPublic = [...this.planned({}).keys()].filter(
          (name) => !this.open.has(name) && this.deps.declared.additionalNamed(name)?.isPublic,
        );
      }
    });
  }

  /**
   * Presents the current certificates on all open listeners. Open connections are not affected.
   *
   * If a listener's own key pair is unusable, for example while the operator is replacing its files, it keeps its
   * current certificate. This is only logged, because the change that the caller is waiting for has already succeeded
   * and is unrelated to that listener.
   */
  async refreshCertificates(): Promise<void> {
    const { listeners, identity, logger } = this.deps;
    for (const name of BEFORE_INIT) {
      if (listeners.has(name)) listeners.setKeyPair(name, identity.server);
    }
    for (const [name, address] of this.open) {
      const server = this.deps.declared.additionalNamed(name);
      if (server === undefined || !hasCertificate(server, address) || !listeners.has(name))
        continue;
      try {
        listeners.setKeyPair(name, await this.keyPairOf(server, address));
      } catch (error) {
        logger.error({ event: 'listener-certificate-kept', listener: name, error });
      }
    }
  }

  /**
   * Loads key pairs whose files another program, such as an ACME client, has renewed. It never generates a key pair,
   * because the files may be in the middle of being replaced.
   */
  async followRenewals(): Promise<void> {
    const { listeners, state, declared, logger } = this.deps;
    for (const [name, address] of this.open) {
      const server = declared.additionalNamed(name);
      if (server === undefined || !hasCertificate(server, address)) continue;
      try {
        const keyPair = await loadKeyPair(state.certificatesPath, name);
        if (keyPair !== undefined && listeners.has(name)) listeners.setKeyPair(name, keyPair);
      } catch (error) {
        logger.error({ event: 'listener-certificate-kept', listener: name, error });
      }
    }
  }

  /**
   * Closes all listeners concurrently. Each stops accepting, lets in-flight requests finish within its server's drain
   * timeout, and destroys the remaining connections.
   */
  async close(): Promise<void> {
    const { listeners, logger } = this.deps;
    const names = [...BEFORE_INIT, ...this.open.keys()];
    this.open.clear();
    const results = await Promise.all(
      names.map(async (name) => ({ name, connections: await listeners.close(name) })),
    );
    for (const { name, connections } of results) {
      if (connections > 0) logger.warn({ event: 'connections-cut', listener: name, connections });
    }
  }

  /**
   * Like {@link close}, but does not wait. A reset uses it, because the reset request may have arrived on one of these
   * listeners.
   */
  retire(): void {
    for (const name of this.open.keys()) this.deps.listeners.retire(name, this.longDrain());
    this.open.clear();
  }

  private async openUninitialized(name: string, address: string): Promise<void> {
    const { args, identity, listeners } = this.deps;
    if (listeners.has(name)) return listeners.setKeyPair(name, identity.server);
    const drainTimeoutMs = args.drainConnectionsTimeout;
    await listeners.openTls({ name, address, keyPair: identity.server, drainTimeoutMs });
  }

  private planned(configured: ServerConfigs): ListenerAddresses {
    // Open no server on a witness. A load balancer retries any request after a refused connection, but not after a 503.
    if (this.deps.args.witness) return new Map();
    return planListeners({
      servers: this.deps.declared.all,
      configured,
      initialized: this.initialized,
      coreAddress: this.deps.identity.address,
    });
  }

  private async change(wanted: ListenerAddresses, commit: () => Promise<void>): Promise<void> {
    const { listeners } = this.deps;
    const changes = changesBetween(this.open, wanted);
    const before = new Map(this.open);
    for (const address of independentAddresses(changes)) await listeners.requireFree(address);
    for (const [name] of changes.removed) this.retireOne(name, {});
    for (const [name] of changes.moved) this.retireOne(name, this.longDrain());
    try {
      for (const [name, address] of changes.opened) await this.openOne(name, address);
      await commit();
    } catch (error) {
      await this.restore(before);
      throw error;
    }
    await this.refreshCertificates();
  }

  /**
   * Rolls back to the listeners that were open before. A listener that cannot be reopened is logged once and stays
   * closed.
   */
  private async restore(before: ListenerAddresses): Promise<void> {
    const { removed, moved, opened } = changesBetween(this.open, before);
    for (const name of [...removed.keys(), ...moved.keys()]) this.retireOne(name, {});
    for (const [name, address] of opened) {
      await this.openOne(name, address).catch((error: unknown) => {
        this.deps.logger.error({ event: 'listener-not-restored', listener: name, address, error });
      });
    }
  }

  private async openOne(name: string, address: string): Promise<void> {
    const { declared, listeners, logger } = this.deps;
    const server = declared.additionalNamed(name);
    if (server === undefined) return;
    const { drainTimeoutMs } = server;
    if (hasCertificate(server, address)) {
      const options = {
        name,
        address,
        keyPair: await this.keyPairOf(server, address),
        drainTimeoutMs,
      };
      await (server.isPublic ? listeners.openPublic(options) : listeners.openTls(options));
    } else await listeners.openPublic({ name, address, drainTimeoutMs });
    this.open.set(name, address);
    logger.log({ event: 'listener-opened', listener: name, address });
  }

  private retireOne(name: string, options: { readonly drainMs?: number }): void {
    const { listeners, logger } = this.deps;
    logger.log({ event: 'listener-closed', listener: name, address: this.open.get(name) ?? '' });
    this.open.delete(name);
    listeners.retire(name, options);
  }

  /** The drain timeout of a listener that is only moving. It is long enough for in-flight requests to finish. */
  private longDrain(): { readonly drainMs: number } {
    return { drainMs: this.deps.args.timeouts.request };
  }

  private async keyPairOf(server: DeclaredServer, address: string): Promise<KeyPair> {
    const { args, state, identity, logger } = this.deps;
    const core = identity.hasCluster && this.initialized ? identity.cluster : identity.server;
    const chosen = await chooseCertificate(
      server,
      address,
      state.certificatesPath,
      core,
      args.virtualAddress,
    );
    if (chosen.unused !== undefined) {
      const { name } = server;
      logger.warn({ event: 'certificate-files-unused', listener: name, reason: chosen.unused });
    }
    return chosen.keyPair;
  }
}

/** A server that was declared on a Unix socket gets a certificate if it is moved to a network address. */
function hasCertificate({ isTls }: DeclaredServer, address: string): boolean {
  return isTls && !isSocketPath(address);
}
