/** The entry point for bootstrap, join and admission on this member. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { requireReplication } from '../../database/engine/open-runtime.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { specificError } from '../../errors/specific-error.js';
import { ownIps, parseMemberAddress } from '../../protocol/member-address.js';
import { parseMemberName } from '../../protocol/member-name.js';
import type { ClusterMember, Control, TokenResponse } from '../../protocol/schemas.js';
import { resolveOwnAddress } from '../../settings/own-address.js';
import { rejectTmpfs } from '../../settings/tmpfs.js';
import { rejectSharedAddress } from '../../settings/virtual-address-settings.js';
import type { LifecycleHookGate } from '../hooks/lifecycle-hook-gate.js';
import { admit, type AdmissionDeps } from './admit.js';
import { bootstrapCluster } from './bootstrap.js';
import { requireResolvable } from './host-names.js';
import type { InitializationOptions, InitializationRequest } from './initialize.js';
import { joinCluster, type JoinDeps } from './join.js';

export type MembershipDeps = JoinDeps &
  AdmissionDeps & {
    /** The application's Nest lifecycle hooks. */
    readonly hookGate: Pick<LifecycleHookGate, 'hooksUsedDatabase' | 'runOutsideHook'>;
  };

/** The action under which the audit log records `control`. */
export function auditActionOf({ bootstrap, rebuild }: Control): string {
  if (rebuild === true) return 'cluster.rebuild';
  return bootstrap ? 'cluster.bootstrap' : 'cluster.join';
}

/** The endpoints call this service. Removals go through `Removal` instead. */
export class Membership {
  constructor(private readonly deps: MembershipDeps) {}

  /**
   * Handles `POST /core/control` (protocol.md, "Bootstrap and join"). Also waits for the Nest lifecycle hooks that were
   * waiting for the database. If one of them fails, the process exits, but the daemon remains a member.
   *
   * @param caller aborts when the caller disconnects, which rolls back the operation. Formation has no caller.
   */
  async initialize(
    control: Control,
    caller?: AbortSignal,
    options?: InitializationOptions,
  ): Promise<void> {
    const { daemon, hookGate } = this.deps;
    const signal = anySignal(daemon.signal, caller);
    await daemon.waitForRollback(signal);
    if (!daemon.accepts({ type: 'start' })) {
      const message = `Unable to initialize cluster: ${daemon.databaseStatus().text}`;
      throw specificError('ALREADY_INITIALISED', message, { verbatim: true });
    }
    if (hookGate.hooksUsedDatabase) {
      throw new MicroclusterError('FAILED', {
        reason:
          "Unable to initialize cluster: The application has already used this member's previous database; " +
          'restart the daemon first',
      });
    }
    const bootstrap = control.bootstrap || control.rebuild === true;
    if (bootstrap && control.join_token !== '') {
      throw new MicroclusterError('FAILED', {
        reason: 'Invalid options - received join token and bootstrap flag',
      });
    }
    if (!bootstrap && control.join_token === '') {
      throw badRequest('Invalid options - expected either a join token or the bootstrap flag');
    }
    const ended = new AbortController();
    const request = {
      ...options,
      name: parseMemberName(control.name),
      address: parseMemberAddress(control.address, ownIps(this.deps.args)).toString(),
      config: control.config,
      caller,
      ended: ended.signal,
    };
    await rejectTmpfs(this.deps.state, this.deps.args);
    await this.checkAddress(request, signal);
    try {
      // A Nest lifecycle hook may be the caller. The cluster hooks that run during the operation must not wait for that
      // hook.
      await hookGate.runOutsideHook(async () => {
        if (bootstrap) {
          await bootstrapCluster(this.deps, request, { awaitsRestore: control.rebuild });
        } else {
          await requireReplication(this.deps.args, this.deps.state.databasePath);
          await joinCluster(this.deps, control.join_token, request);
        }
      });
      await daemon.startApplication();
    } finally {
      ended.abort();
    }
  }

  /** Handles `POST /core/internal/cluster`. The leader decides, and any other member forwards the request to it. */
  admit(joiner: ClusterMember, signal: AbortSignal): Promise<TokenResponse> {
    return admit(this.deps, joiner, signal);
  }

  private async checkAddress(
    { name, address }: InitializationRequest,
    signal: AbortSignal,
  ): Promise<void> {
    const { args } = this.deps;
    const { address: setting = address, listenAddress } = args;
    rejectSharedAddress(args.virtualAddress, [address]);
    const configured = await resolveOwnAddress(setting, { recorded: address, others: [] }, args);
    // Reject another address, because the member would move to the configured one at its next start.
    if (configured !== address) {
      throw badRequest(
        `The daemon is configured with the address ${configured}, not ${address}; use that address, or change the daemon's setting`,
      );
    }
    // Skip the check behind NAT, where the name may resolve only on the other machines.
    if (listenAddress === undefined) await requireResolvable(address, name, signal);
  }
}
