/** Where bootstrap, join and admission begin on this member. */
import { requireReplication } from '../../database/engine/open-engine.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { specificError } from '../../errors/specific-error.js';
import { ownIps, parseMemberAddress } from '../../protocol/member-address.js';
import { parseMemberName } from '../../protocol/member-name.js';
import type { ClusterMember, Control, TokenResponse } from '../../protocol/schemas.js';
import type { StartHooks } from '../hooks/start-hooks.js';
import { admit, type AdmissionDeps } from './admit.js';
import { bootstrapCluster } from './bootstrap.js';
import { joinCluster, type JoinDeps } from './join.js';

/** Everything that bootstrap, join and admission need. */
export type MembershipDeps = JoinDeps &
  AdmissionDeps & {
    /** Nest's own, of the application. */
    readonly startHooks: Pick<StartHooks, 'haveUsedDatabase' | 'outside'>;
  };

/** What the endpoints call; a removal begins at `Removal`. */
export class Membership {
  constructor(private readonly deps: MembershipDeps) {}

  /**
   * Handles `POST /core/control` (protocol.md, "Bootstrap and join"). Resolves when the start hooks of the application that have
   * waited for the database are over, too; one that fails ends the process, and leaves a member behind.
   *
   * @param signal aborts when whoever asked has gone away: what has been done by then is undone
   */
  async initialise(control: Control, signal: AbortSignal): Promise<void> {
    const { daemon, startHooks } = this.deps;
    if (!daemon.accepts({ type: 'start' })) {
      const message = `Unable to initialize cluster: ${daemon.databaseStatus().text}`;
      throw specificError('ALREADY_INITIALISED', message, { verbatim: true });
    }
    if (startHooks.haveUsedDatabase) {
      throw new MicroclusterError('FAILED', {
        reason:
          'Unable to initialize cluster: The application has started with the database that this member had before it was removed; restart the daemon first',
      });
    }
    if (control.bootstrap && control.join_token !== '') {
      throw new MicroclusterError('FAILED', {
        reason: 'Invalid options - received join token and bootstrap flag',
      });
    }
    if (!control.bootstrap && control.join_token === '') {
      throw new MicroclusterError('BAD_REQUEST', {
        reason: 'Invalid options - expected either a join token or the bootstrap flag',
      });
    }
    const request = {
      name: parseMemberName(control.name),
      address: parseMemberAddress(control.address, ownIps()).toString(),
      config: control.config,
    };
    // A start hook may ask for it, and those of the cluster, which run in it, must not wait for the end of it.
    await startHooks.outside(async () => {
      if (control.bootstrap) {
        await bootstrapCluster(this.deps, request, signal);
      } else {
        await requireReplication(this.deps.args, this.deps.state.databasePath);
        await joinCluster(this.deps, control.join_token, request, signal);
      }
    });
    await daemon.startApplication();
  }

  /** Handles `POST /core/internal/cluster`: decides as the leader, or passes the request on to it. */
  admit(joiner: ClusterMember, signal: AbortSignal): Promise<TokenResponse> {
    return admit(this.deps, joiner, signal);
  }
}
