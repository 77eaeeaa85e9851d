/** Ends the daemon when its machine has a new IP, so that the service manager restarts it and the member moves. */
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { Daemon } from '../member/daemon.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import { currentAddress, followsIp, type FollowDeps } from './follow-ip.js';

export interface IpWatchDeps extends FollowDeps {
  readonly args: FollowDeps['args'] & Pick<ParsedDaemonArgs, 'heartbeatIntervalMs' | 'logger'>;
  readonly identity: Pick<MemberIdentity, 'address'>;
  readonly runtime: Pick<MemberRuntime, 'isOpen'>;
  readonly daemon: Pick<Daemon, 'requestExit' | 'signal'>;
}

/** Checks once per heartbeat interval, and only if the member follows its IP. */
export class IpWatch {
  constructor(private readonly deps: IpWatchDeps) {
    if (!followsIp(deps)) return;
    const loop = new BackgroundLoop({
      round: () => this.check(),
      onError: () => undefined,
      ref: false,
    });
    void loop.run(deps.daemon.signal, deps.args.heartbeatIntervalMs);
  }

  /** @returns the milliseconds until the next check, unless the daemon must exit */
  private async check(): Promise<number | void> {
    const { args, daemon, identity, runtime } = this.deps;
    // This includes a start that waits for a quorum, which it cannot reach at a lost IP.
    if (!runtime.isOpen) return args.heartbeatIntervalMs;
    const recorded = identity.address;
    // A machine without any route may get its old IP back.
    const current = await currentAddress(this.deps, recorded).catch(() => recorded);
    if (typeof current !== 'string' || current === recorded) return args.heartbeatIntervalMs;
    const reason = `This machine's address has changed from ${recorded} to ${current}. The daemon must restart to move the member; start it if no service manager does`;
    const error = new MicroclusterError('FAILED', { reason });
    args.logger.error({ event: 'ip-changed', error });
    daemon.requestExit(error);
  }
}
