/** Reads, validates, atomically changes and announces this member's configuration (protocol.md, "Configuration"). */
import { errorMessage } from '../../errors/causes.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import type { DeclaredServers } from '../../http/servers/declared-servers.js';
import { storedConfigs, visibleConfigs } from '../../http/servers/listener-plan.js';
import type { ServerListeners } from '../../http/servers/server-listeners.js';
import type { DaemonConfig, DaemonConfigPatch, ServerConfigs } from '../../protocol/schemas.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { SerialQueue } from '../../async/serial-queue.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { ApplicationPeers } from '../hooks/application-peers.js';
import { hookSignal } from '../hooks/hook-timeout.js';
import type { Peers } from '../peers/peers.js';
import type { Failpoints } from './failpoints.js';
import type { MemberRuntime } from './member-runtime.js';

export interface DaemonConfigurationDeps {
  readonly args: ParsedDaemonArgs;
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly declared: DeclaredServers;
  readonly servers: ServerListeners;
  readonly runtime: Pick<MemberRuntime, 'failureDomain' | 'useFailureDomain'>;
  readonly peers: Peers;
  readonly applications: ApplicationPeers;
  readonly failpoints: Failpoints;
}

export interface ChangeOptions {
  /** Whether to apply the failure domain immediately, which may restart the database. Default `false`. */
  readonly restart?: boolean;
  /** Aborts when the caller leaves. Until then, the other members' hooks have no timeout. */
  readonly caller?: AbortSignal;
}

/** Changes are serialized, and each is atomic. */
export class DaemonConfiguration {
  private readonly queue = new SerialQueue();

  constructor(private readonly deps: DaemonConfigurationDeps) {}

  /** Returns the stored configuration. With `active`, it has the failure domain that the database is running with. */
  async read({ active = false } = {}): Promise<Required<DaemonConfig>> {
    const { args, identity, runtime } = this.deps;
    const stored = await this.stored();
    const domain = active ? runtime.failureDomain : stored['failure-domain'];
    return {
      name: identity.name,
      address: identity.address,
      servers: visibleConfigs(stored.servers),
      'failure-domain': domain ?? args.failureDomain,
    };
  }

  /** The servers that are listening now. {@link read} lists only those whose address was changed at run time. */
  listening(): ServerConfigs {
    return this.deps.servers.listening;
  }

  /**
   * Replaces the fields in `change`, so a map of servers closes those that it omits. Unchanged listeners stay open. The
   * name and address are immutable, and are ignored. Go does the same.
   *
   * @throws MicroclusterError 400 for an invalid change, or any error from opening a listener or restarting the
   * database. Nothing has changed in these cases. `FAILED` if another member's hook failed, in which case the change is
   * kept.
   */
  change(change: DaemonConfigPatch, options: ChangeOptions = {}): Promise<void> {
    return this.applyAndNotify(
      async () => this.apply(change, await this.stored(), options),
      options,
    );
  }

  /**
   * Like {@link change}, but `config` is the whole configuration. Servers that it omits are closed, an omitted failure
   * domain is reset, and a different name or address is rejected.
   */
  replace(config: DaemonConfigPatch, options: ChangeOptions = {}): Promise<void> {
    return this.applyAndNotify(async () => {
      this.requireSameMember(config);
      const { 'failure-domain': _domain, ...stored } = await this.stored();
      await this.apply({ servers: {}, ...config }, stored, options);
    }, options);
  }

  /**
   * Opens or moves one server, and leaves the others as they are.
   *
   * @param address Default: the declared address, which the server then follows in later releases too
   * @throws MicroclusterError as {@link change} does
   */
  async openServer(
    name: string,
    address: string | undefined,
    options: ChangeOptions,
  ): Promise<void> {
    if (this.deps.args.witness) {
      throw badRequest('This member is a witness, which opens no servers; choose another member');
    }
    await this.changeServer(name, address, options);
  }

  /** Closes one server, and leaves the others as they are. */
  closeServer(name: string, options: ChangeOptions): Promise<void> {
    return this.changeServer(name, '', options);
  }

  /** @param override the server's entry in `daemon.yaml`: an address, `''` for closed, or none for "as declared" */
  private changeServer(
    name: string,
    override: string | undefined,
    options: ChangeOptions,
  ): Promise<void> {
    const { declared, identity } = this.deps;
    return this.applyAndNotify(async () => {
      const address = override ?? declared.additionalNamed(name)?.address ?? '';
      checkServerConfigs(declared, { ...this.listening(), [name]: { address } }, identity.address);
      if (override === undefined && address === '') {
        throw badRequest(`The server "${name}" has no declared address; pass an address`);
      }
      const stored = await this.stored();
      const { [name]: _previous, ...others } = stored.servers;
      const servers = override === undefined ? others : { ...others, [name]: { address } };
      await this.apply({}, { ...stored, servers }, {});
    }, options);
  }

  private async applyAndNotify(
    change: () => Promise<void>,
    { caller }: ChangeOptions,
  ): Promise<void> {
    await this.queue.run(change);
    await this.deps.failpoints.reach('configuration:applied');
    await this.announce(caller);
    await this.deps.failpoints.reach('configuration:completed');
  }

  private async apply(
    change: DaemonConfigPatch,
    stored: DaemonConfig,
    { restart = false }: ChangeOptions,
  ): Promise<void> {
    const { args, state, declared, identity, runtime, failpoints } = this.deps;
    const requested = change.servers;
    if (requested !== undefined) checkServerConfigs(declared, requested, identity.address);
    const servers: ServerConfigs =
      requested === undefined ? stored.servers : storedConfigs(declared.all, requested);
    const domain = change['failure-domain'] ?? stored['failure-domain'];
    const next: DaemonConfig = {
      name: identity.name,
      address: identity.address,
      servers,
      ...(domain === undefined ? {} : { 'failure-domain': domain }),
    };
    await this.deps.servers.reconcile(servers, async () => {
      await failpoints.reach('configuration:listening');
      const domainBefore = runtime.failureDomain;
      if (restart) await runtime.useFailureDomain(domain ?? args.failureDomain);
      try {
        await state.writeDaemonConfig(next);
      } catch (error) {
        if (restart) await runtime.useFailureDomain(domainBefore);
        throw error;
      }
      await failpoints.reach('configuration:stored');
    });
  }

  /** The other members identify this one by its name and address. */
  private requireSameMember(change: DaemonConfigPatch): void {
    const { identity } = this.deps;
    for (const [key, label, remedy] of [
      ['name', 'Name', 'remove the member and let it join again'],
      ['address', 'Address', 'restart the daemon with the new address'],
    ] as const) {
      const wanted = change[key];
      if (wanted !== undefined && wanted !== '' && wanted !== identity[key]) {
        throw badRequest(
          `${label} is immutable: it is "${identity[key]}", not "${wanted}"; to change it, ${remedy}`,
        );
      }
    }
  }

  private async announce(caller: AbortSignal | undefined): Promise<void> {
    const { args, peers, applications } = this.deps;
    const config = await this.read();
    const replies = await applications.callEach(peers.others(), (client, member) =>
      client.runHook('on-daemon-config-update', config, {
        target: member.name,
        notification: true,
        signal: hookSignal({ timeoutMs: args.timeouts.request, caller }),
        timeoutMs: 0,
      }),
    );
    const failures = replies.flatMap((reply) =>
      'error' in reply ? [`"${reply.member.name}": ${errorMessage(reply.error)}`] : [],
    );
    if (failures.length > 0) {
      throw new MicroclusterError('FAILED', {
        reason: `The configuration was changed, but some members could not be notified: ${failures.join('; ')}`,
      });
    }
  }

  private async stored(): Promise<DaemonConfig> {
    const { state, identity } = this.deps;
    return (
      (await state.readDaemonConfig()) ?? {
        name: identity.name,
        address: identity.address,
        servers: {},
      }
    );
  }
}

/**
 * Validates requested listen addresses before anything is changed (protocol.md, "Configuration").
 *
 * @param coreAddress the address of the Core API
 * @throws MicroclusterError `BAD_REQUEST` with the messages that the protocol specifies
 */
function checkServerConfigs(
  declared: DeclaredServers,
  requested: ServerConfigs,
  coreAddress: string,
): void {
  const taken = new Set([coreAddress]);
  for (const [name, { address }] of Object.entries(requested)) {
    if (declared.additionalNamed(name) === undefined) {
      throw badRequest(`No matching additional listener found for "${name}"`);
    }
    if (taken.has(address)) throw badRequest(`Address "${address}" is already in use`);
    taken.add(address);
  }
}
