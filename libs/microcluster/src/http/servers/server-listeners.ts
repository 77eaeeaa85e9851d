/** The network listeners beside the Core API's: the pre-init listener and those of additional servers. */
import type { LoggerService } from '@nestjs/common';
import { isSocketPath } from '../../protocol/address.js';
import type { ServerConfigs } from '../../protocol/schemas.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import { loadKeyPair } from '../../state/certificates/key-pair-files.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { SerialQueue } from '../../state/serial-queue.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { PRE_INIT_LISTENER } from '../access/listener-names.js';
import type { ListenerSet } from '../listeners/listener-set.js';
import type { DeclaredServer, DeclaredServers } from './declared-servers.js';
import {
  changesBetween,
  independentAddresses,
  planListeners,
  type ListenerAddresses,
} from './listener-plan.js';
import { chooseCertificate } from './server-certificate.js';

/** What the listeners are made of. */
export interface ServerListenersDeps {
  readonly args: ParsedDaemonArgs;
  readonly declared: DeclaredServers;
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly listeners: ListenerSet;
  readonly logger: LoggerService;
}

/** Opens and closes them at the points of the daemon's life, and when their configuration changes. */
export class ServerListeners {
  private readonly open = new Map<string, string>();
  private readonly queue = new SerialQueue();
  private initialised = false;

  constructor(private readonly deps: ServerListenersDeps) {}

  /** The servers that listen now, at a declared or a configured address. */
  get listening(): ServerConfigs {
    return Object.fromEntries([...this.open].map(([name, address]) => [name, { address }]));
  }

  /** @throws MicroclusterError `SERVER_SETTINGS` when a declared address is also that of the Core API */
  checkCoreAddress(address: string): void {
    this.deps.declared.checkAddresses(address);
  }

  /**
   * Before initialisation: opens the pre-init listener, where one is configured, and the additional servers
   * that exist already now. Also after a failed initialisation and after a reset.
   */
  async openBeforeInit(): Promise<void> {
    const { args, identity, listeners } = this.deps;
    this.initialised = false;
    const address = args.preInitListenAddress;
    if (address !== undefined) {
      identity.address = address;
      if (listeners.has(PRE_INIT_LISTENER)) {
        listeners.setKeyPair(PRE_INIT_LISTENER, identity.server);
      } else {
        await listeners.openTls({
          name: PRE_INIT_LISTENER,
          address,
          keyPair: identity.server,
          drainTimeoutMs: args.drainConnectionsTimeout,
        });
      }
    }
    await this.reconcile({});
  }

  /** Stops accepting on the pre-init listener for good; requests in flight on it finish. */
  retirePreInit(): void {
    const { args, listeners } = this.deps;
    listeners.retire(PRE_INIT_LISTENER, { drainMs: args.timeouts.ready });
  }

  /** As a member, once the Core API listens: opens what is declared or configured in `daemon.yaml`. */
  async openAsMember(): Promise<void> {
    this.initialised = true;
    this.retirePreInit();
    const config = await this.deps.state.readDaemonConfig();
    await this.reconcile(config?.servers ?? {});
  }

  /**
   * Opens, moves and closes additional listeners so that they follow `configured`. Those that do not change
   * are left alone. Either everything changes or nothing does.
   *
   * @param commit runs when all new listeners are open; when it fails, everything is undone
   * @throws MicroclusterError `LISTENER_ALREADY_RUNNING`, `LISTEN_FAILED`, `INVALID_KEY_PAIR`
   */
  reconcile(
    configured: ServerConfigs,
    commit: () => Promise<void> = async () => undefined,
  ): Promise<void> {
    return this.queue.run(() => this.change(this.planned(configured), commit));
  }

  /**
   * Shows the current certificates on all open listeners; connections that are open keep theirs. A listener whose own
   * pair cannot be used, as while somebody exchanges its files by hand, goes on with the one that it shows: the change
   * that others wait for is done by then, and is none of its business.
   */
  async refreshCertificates(): Promise<void> {
    const { listeners, identity, logger } = this.deps;
    if (listeners.has(PRE_INIT_LISTENER)) {
      listeners.setKeyPair(PRE_INIT_LISTENER, identity.server);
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
   * Shows the pairs that other programs have renewed in their files, as clients of ACME do. Makes none, since somebody may
   * be exchanging the files at this moment.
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
   * Closes all of them at once: each stops accepting, lets requests in flight finish within the drain limit
   * of its server, and cuts the rest.
   */
  async close(): Promise<void> {
    const { listeners, logger } = this.deps;
    const names = [PRE_INIT_LISTENER, ...this.open.keys()];
    this.open.clear();
    const cut = await Promise.all(
      names.map(async (name) => ({ name, connections: await listeners.close(name) })),
    );
    for (const { name, connections } of cut) {
      if (connections > 0) logger.warn({ event: 'connections-cut', listener: name, connections });
    }
  }

  /** As {@link close}, without waiting: for a reset, which a request on one of them may have caused. */
  retire(): void {
    for (const name of this.open.keys()) this.deps.listeners.retire(name, this.longDrain());
    this.open.clear();
  }

  private planned(configured: ServerConfigs): ListenerAddresses {
    return planListeners({
      servers: this.deps.declared.all,
      configured,
      initialised: this.initialised,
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

  /** Back to what was open before; what cannot be opened again is said once and left closed. */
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

  /** For a listener that only moves: its requests in flight are not cut. */
  private longDrain(): { readonly drainMs: number } {
    return { drainMs: this.deps.args.timeouts.request };
  }

  private async keyPairOf(server: DeclaredServer, address: string): Promise<KeyPair> {
    const { state, identity, logger } = this.deps;
    const core = identity.hasCluster && this.initialised ? identity.cluster : identity.server;
    const chosen = await chooseCertificate(server, address, state.certificatesPath, core);
    if (chosen.unused !== undefined) {
      const { name } = server;
      logger.warn({ event: 'certificate-files-unused', listener: name, reason: chosen.unused });
    }
    return chosen.keyPair;
  }
}

/** A server that was declared on a unix socket has a certificate once it is moved to an address of the network. */
function hasCertificate({ isTls }: DeclaredServer, address: string): boolean {
  return isTls && !isSocketPath(address);
}
