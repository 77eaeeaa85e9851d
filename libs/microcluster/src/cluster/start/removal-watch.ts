/** Resets a running member that the cluster has removed while it was unreachable, without waiting for its next start. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { sleep } from '@microcluster/dqlite/internal/timers';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { pendingIdentityFile } from '../certificates/pending-identity.js';
import type { Daemon } from '../member/daemon.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { MemberReset } from '../removal/member-reset.js';
import { untilRejected, type RejectionWatchDeps } from './rejection-watch.js';

export interface RemovalWatchDeps extends RejectionWatchDeps {
  readonly args: Pick<ParsedDaemonArgs, 'heartbeatIntervalMs' | 'timeouts' | 'routes'>;
  readonly state: Pick<StateDirectory, 'path'>;
  readonly daemon: Pick<Daemon, 'databaseStatus' | 'onTransition' | 'signal'>;
  readonly runtime: Pick<MemberRuntime, 'onRound'>;
  readonly reset: Pick<MemberReset, 'abandon'>;
}

/** Sends no request while role checks succeed, because each of them shows that a leader lists this member. */
export class RemovalWatch {
  private current: AbortController | undefined;

  constructor(private readonly deps: RemovalWatchDeps) {
    const { args, daemon, runtime } = deps;
    runtime.onRound(async () => this.current?.abort());
    const loop = new BackgroundLoop({
      round: async (signal) => {
        if (!daemon.databaseStatus().transactions) return undefined;
        this.current = new AbortController();
        await this.watch(anySignal(signal, this.current.signal));
        return args.heartbeatIntervalMs;
      },
      retryDelayMs: args.heartbeatIntervalMs,
      onError: () => undefined,
      ref: false,
    });
    daemon.onTransition(() => {
      this.current?.abort();
      loop.wake();
    });
    void loop.run(daemon.signal, args.heartbeatIntervalMs);
  }

  private async watch(signal: AbortSignal): Promise<void> {
    const { args, peers, reset, state } = this.deps;
    if (peers.others().length === 0) return;
    await sleep(args.heartbeatIntervalMs, { signal, ref: false });
    await untilRejected(this.deps, signal);
    // After an interrupted rotation, the member table may have the pending certificate. The next start tries both.
    if ((await pendingIdentityFile.read(state.path)) !== undefined) return;
    if (!signal.aborted) await reset.abandon();
  }
}
