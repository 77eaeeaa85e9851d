/** Reports a daemon's state to the service manager, from startup to shutdown. */
import { setInterval } from '@microcluster/dqlite/internal/timers';
import type { FormationStatus } from '../../cluster/formation/formation-status.js';
import type { LifecycleState } from '../../cluster/member/lifecycle.js';
import type { Daemon } from '../../cluster/member/daemon.js';
import type { DeclaredServer } from '../../http/servers/declared-servers.js';
import { BACKUP_BEFORE_TIMEOUT_MS } from '../../operations/backup/scheduled-backups.js';
import type { Health } from '../../operations/health/health.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { decideNotification } from './decide-notification.js';
import type { ServiceManager } from './service-manager.js';

/** How much longer than its own timeouts a startup or shutdown may take, in milliseconds. */
const MARGIN_MS = 30_000;

/** The providers whose state is reported. */
export interface Supervised {
  readonly daemon: Pick<Daemon, 'onTransition'>;
  readonly identity: Pick<MemberIdentity, 'name' | 'address'>;
  readonly formation?: Pick<FormationStatus, 'waiting' | 'onChange'>;
  readonly health: Pick<Health, 'live'>;
  readonly args: Pick<
    ParsedDaemonArgs,
    'timeouts' | 'backups' | 'drainConnectionsTimeout' | 'updateTrialTimeout'
  >;
  /** The virtual address at the start, if the member has one. */
  readonly virtualAddress?: string | undefined;
  readonly servers: { readonly additional: readonly Pick<DeclaredServer, 'drainTimeoutMs'>[] };
}

/** Notifies `manager` of every state transition, and sends watchdog keep-alives while the daemon is live. */
export function superviseDaemon(manager: ServiceManager, supervised: Supervised): void {
  const { daemon, identity, formation, health, args } = supervised;
  manager.watch(() => health.live().status === 'ok');
  let state: LifecycleState = { name: 'starting' };
  const notify = () => {
    manager.notify(
      decideNotification({
        state,
        name: identity.name,
        address: identity.address,
        formation: formation?.waiting,
        startTimeoutMs:
          args.timeouts.ready +
          args.updateTrialTimeout +
          (args.backups.automatic ? BACKUP_BEFORE_TIMEOUT_MS : 0) +
          MARGIN_MS,
        stopTimeoutMs: stopTimeout(supervised),
      }),
    );
  };
  daemon.onTransition((next) => {
    state = next;
    notify();
  });
  formation?.onChange(notify);
  if (supervised.virtualAddress === undefined) return;
  // Keep notifying during the start. Any step can wait for a quorum, and the service manager's timeout would drop the
  // address.
  setInterval(() => state.name === 'starting' && notify(), args.timeouts.ready).unref();
}

/**
 * The longest time that a shutdown can take, in milliseconds. It is the sum of:
 *
 * - the leadership transfer;
 * - the longest drain timeout of all listeners, which drain concurrently;
 * - the `databaseClose` hook;
 * - the drain timeout of the control socket, which closes after the database.
 */
function stopTimeout({ args, servers }: Pick<Supervised, 'args' | 'servers'>): number {
  const { timeouts, drainConnectionsTimeout } = args;
  const ofServers = servers.additional.map(({ drainTimeoutMs }) => drainTimeoutMs);
  const longestDrain = Math.max(drainConnectionsTimeout, ...ofServers);
  return timeouts.handover + longestDrain + timeouts.request + drainConnectionsTimeout + MARGIN_MS;
}
