/** Resets this daemon after the cluster has removed it (protocol.md, "Reset"). */
import path from 'node:path';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { EventLogger } from '../../errors/log-events.js';
import type { Daemon } from '../member/daemon.js';
import { forgetMember, type ForgetDeps } from '../member/forget-member.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { PendingResponses } from './pending-responses.js';

export interface ResetDeps extends ForgetDeps {
  readonly daemon: Pick<Daemon, 'accepts' | 'databaseStatus' | 'reset'>;
  readonly runtime: Pick<MemberRuntime, 'close' | 'onRemoved'>;
  readonly responses: PendingResponses;
  readonly logger: EventLogger;
}

/** Resets this member without a restart. It can then bootstrap or join again. */
export class MemberReset {
  private running: Promise<void> | undefined;
  /** Whether the cluster requested the reset that is running or about to run. */
  private isRequested = false;

  constructor(private readonly deps: ResetDeps) {
    deps.runtime.onRemoved(() => {
      void this.abandon();
    });
  }

  /**
   * Waits for responses that the reset would interrupt, then wipes the member. Concurrent calls share one reset.
   *
   * @param beforeWipe runs when the member accepts no more work, but still has its state
   */
  run(beforeWipe?: () => Promise<void>): Promise<void> {
    this.isRequested = true;
    return this.once(beforeWipe);
  }

  /**
   * Handles a removal from the Raft configuration that came without a reset request. The state is moved aside for
   * inspection. A member that requested its own removal first waits for the response, and gets the reset request in
   * that time.
   */
  async abandon(): Promise<void> {
    const { daemon, logger } = this.deps;
    // Leave it to a starting member to detect the removal, and to a joining member to roll back.
    if (!daemon.databaseStatus().transactions) return;
    try {
      await this.once();
    } catch (error) {
      logger.error({ event: 'member-reset-failed', error });
    }
  }

  private once(beforeWipe?: () => Promise<void>): Promise<void> {
    this.running ??= this.reset(beforeWipe).finally(() => {
      this.running = undefined;
      this.isRequested = false;
    });
    return this.running;
  }

  private async reset(beforeWipe?: () => Promise<void>): Promise<void> {
    const { daemon, state, logger, responses } = this.deps;
    await responses.wait();
    if (!daemon.accepts({ type: 'reset' })) return;
    const keepAs = this.isRequested ? undefined : asideName(currentDate());
    const forget = async (): Promise<void> => {
      await beforeWipe?.();
      await forgetMember(this.deps, keepAs);
    };
    await daemon.reset(forget, { isRemoval: true });
    const kept = keepAs === undefined ? {} : { stateKeptIn: path.join(state.path, keepAs) };
    logger.warn({ event: 'member-reset', ...kept });
  }
}

/** The name of the directory that keeps a removed member's state. A resolution of one second is enough. */
export function asideName(now: Date): string {
  return `removed.${now.toISOString().replace(/[-:]|\..*/g, '')}`;
}
