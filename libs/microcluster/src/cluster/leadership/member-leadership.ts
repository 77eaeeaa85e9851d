/** Gives the daemon's facts to the loop that chooses the leader (libs/dqlite/src/app/leadership/DESIGN.md). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { sleep } from '@microcluster/dqlite/internal/timers';
import { isGoPeer } from '../../client/peer-kind.js';
import type { DatabaseRuntime } from '../../database/engine/database-runtime.js';
import type { LeadershipAction, LeadershipStatus } from '../../protocol/leadership.js';
import { ownIps } from '../../protocol/member-address.js';
import type { EffectiveVirtualAddress } from '../../settings/effective-virtual-address.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { ClockWatch } from '../clock/clock-watch.js';
import type { Daemon } from '../member/daemon.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { Peers } from '../peers/peers.js';
import { HolderPreference, sendAction } from './holder-preference.js';

/** Reads resume after this long, even if the leader that paused them has failed. */
const MAX_PAUSE_MS = 6_000;

export interface MemberLeadershipDeps {
  readonly args: Pick<ParsedDaemonArgs, 'logger'>;
  readonly virtualAddress: Pick<EffectiveVirtualAddress, 'current'>;
  readonly daemon: Pick<Daemon, 'signal'>;
  readonly runtime: Pick<MemberRuntime, 'onOpen' | 'opened'>;
  readonly clocks: Pick<ClockWatch, 'isWrong' | 'wrongAmong'>;
  readonly peers: Pick<Peers, 'others' | 'callEach' | 'with'>;
}

export class MemberLeadership {
  /** Aborting it ends the current pause. */
  private pause = new AbortController();

  constructor(private readonly deps: MemberLeadershipDeps) {
    const { virtualAddress, runtime, clocks, peers } = deps;
    const preference = new HolderPreference(peers, () => this.holdsAddress());
    runtime.onOpen((database) =>
      database.node?.leadership.use({
        isUnfit: () => this.isUnfit(database),
        unfitAmong: (voters) => clocks.wrongAmong(voters.map(({ address }) => address)),
        onFailure: (error) => this.logFailure(database, error),
        get preference() {
          return virtualAddress.current === undefined ? undefined : preference;
        },
      }),
    );
  }

  /** The clock counts because the application's SQL reads the leader's. */
  isUnfit({ space, node }: DatabaseRuntime): boolean {
    return this.deps.clocks.isWrong || !space.hasSpace || node?.storage.failure !== undefined;
  }

  status(): LeadershipStatus {
    const isBusy = this.deps.runtime.opened.node?.leadership.isBusy === true;
    return { holds_virtual_address: this.holdsAddress(), is_busy: isBusy };
  }

  /** Does what another member has requested. */
  async act(action: LeadershipAction): Promise<void> {
    const leadership = this.deps.runtime.opened.node?.leadership;
    if (action === 'pin') return leadership?.pin();
    this.pause.abort();
    if (action === 'resume' || leadership === undefined) return;
    this.pause = new AbortController();
    const signal = anySignal(this.pause.signal, this.deps.daemon.signal);
    const resume = await leadership.pauseReads();
    void sleep(MAX_PAUSE_MS, { signal }).then(resume, resume);
  }

  /** Tells the leader at `address` that an operator has chosen it. Never rejects, because the transfer has succeeded. */
  async pin(address: string): Promise<void> {
    const { peers, args } = this.deps;
    const send = (): Promise<unknown> => peers.with(address, (client) => sendAction(client, 'pin'));
    try {
      await send().catch(send);
    } catch (error) {
      // A Go member has no preference.
      if (!isGoPeer(error)) args.logger.warn({ event: 'leader-not-pinned', address, error });
    }
  }

  private holdsAddress(): boolean {
    const { current } = this.deps.virtualAddress;
    return current !== undefined && ownIps().includes(current);
  }

  private logFailure({ space }: DatabaseRuntime, error: unknown): void {
    const { logger } = this.deps.args;
    if (this.deps.clocks.isWrong) logger.warn({ event: 'clock-transfer-failed', error });
    else if (!space.hasSpace) logger.warn({ event: 'leadership-kept-on-full-disk', error });
    else logger.log({ event: 'leadership-transfer-postponed', error });
  }
}
