/** Ends the daemon when its machine has a new IP, so that the service manager restarts it and the member moves. */
import { sleep } from '@microcluster/dqlite/internal/timers';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { Address } from '../../protocol/address.js';
import { resolveOwnAddress } from '../../settings/own-address.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { Daemon } from '../member/daemon.js';
import type { Peers } from '../peers/peers.js';

export interface IpWatchDeps {
  readonly args: Pick<
    ParsedDaemonArgs,
    'address' | 'virtualAddress' | 'heartbeatIntervalMs' | 'logger'
  >;
  readonly identity: Pick<MemberIdentity, 'address'>;
  readonly peers: Pick<Peers, 'others'>;
  readonly daemon: Pick<Daemon, 'databaseStatus' | 'requestExit' | 'signal'>;
}

/** Checks once per heartbeat interval, and only if the configured address has no host. */
export class IpWatch {
  constructor(private readonly deps: IpWatchDeps) {
    const { address } = deps.args;
    // It rejects only when the daemon stops.
    if (address !== undefined && Address.parse(address).isWildcard) {
      this.watch(address).catch(() => undefined);
    }
  }

  private async watch(configured: string): Promise<void> {
    const { args, daemon, identity, peers } = this.deps;
    for (;;) {
      await sleep(args.heartbeatIntervalMs, { signal: daemon.signal, ref: false });
      if (!daemon.databaseStatus().transactions) continue;
      const recorded = identity.address;
      const others = peers.others().map(({ address }) => address);
      // A machine without any route may get its old IP back.
      const current = await resolveOwnAddress(configured, { recorded, others }, args).catch(
        () => recorded,
      );
      if (current === recorded) continue;
      const reason = `This machine's address has changed from ${recorded} to ${current}. The daemon must restart to move the member; start it if no service manager does`;
      const error = new MicroclusterError('FAILED', { reason });
      args.logger.error({ event: 'ip-changed', error });
      return daemon.requestExit(error);
    }
  }
}
