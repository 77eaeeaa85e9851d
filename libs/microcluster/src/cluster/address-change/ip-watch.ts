/** Ends the daemon when its machine has a new IP, so that the service manager restarts it and the member moves. */
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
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
    const { address, heartbeatIntervalMs } = deps.args;
    if (address === undefined || !Address.parse(address).isWildcard) return;
    const loop = new BackgroundLoop({
      round: () => this.check(address),
      onError: () => undefined,
      ref: false,
    });
    void loop.run(deps.daemon.signal, heartbeatIntervalMs);
  }

  /** @returns the milliseconds until the next check, unless the daemon must exit */
  private async check(configured: string): Promise<number | void> {
    const { args, daemon, identity, peers } = this.deps;
    if (!daemon.databaseStatus().transactions) return args.heartbeatIntervalMs;
    const recorded = identity.address;
    const others = peers.others().map(({ address }) => address);
    // A machine without any route may get its old IP back.
    const current = await resolveOwnAddress(configured, { recorded, others }, args).catch(
      () => recorded,
    );
    if (current === recorded) return args.heartbeatIntervalMs;
    const reason = `This machine's address has changed from ${recorded} to ${current}. The daemon must restart to move the member; start it if no service manager does`;
    const error = new MicroclusterError('FAILED', { reason });
    args.logger.error({ event: 'ip-changed', error });
    daemon.requestExit(error);
  }
}
