/** Makes this daemon forget that it is a member, after the cluster has removed it (protocol.md, "Reset"). */
import path from 'node:path';
import { currentDate } from '@microcluster/dqlite/timers';
import type { LoggerService } from '@nestjs/common';
import type { Daemon } from '../member/daemon.js';
import { forgetMember, type ForgetDeps } from '../member/forget-member.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { PendingAnswers } from './pending-answers.js';

export interface ResetDeps extends ForgetDeps {
  readonly daemon: Pick<Daemon, 'accepts' | 'databaseStatus' | 'reset'>;
  readonly runtime: Pick<MemberRuntime, 'close' | 'onRemoved'>;
  readonly answers: PendingAnswers;
  readonly logger: LoggerService;
}

/** Resets this member in process: afterwards it can be bootstrapped or join again. */
export class MemberReset {
  private running: Promise<void> | undefined;
  /** The cluster has asked for the reset that is running, or is about to run. */
  private isTold = false;

  constructor(private readonly deps: ResetDeps) {
    deps.runtime.onRemoved(() => {
      void this.abandon();
    });
  }

  /** Waits for the answers that a reset would cut off, then forgets everything. One at a time; idempotent. */
  run(): Promise<void> {
    this.isTold = true;
    return this.once();
  }

  /**
   * The replication has dropped this member, and nobody told it: its state is moved aside, in case that
   * somebody wants to look at it. One that has asked for its own removal waits for the answer, and is told until then.
   */
  private async abandon(): Promise<void> {
    const { daemon, logger } = this.deps;
    // A member that is only starting finds out by itself, and a joiner undoes its join.
    if (!daemon.databaseStatus().transactions) return;
    try {
      await this.once();
    } catch (error) {
      logger.error({ event: 'member-reset-failed', error });
    }
  }

  private once(): Promise<void> {
    this.running ??= this.reset().finally(() => {
      this.running = undefined;
      this.isTold = false;
    });
    return this.running;
  }

  private async reset(): Promise<void> {
    const { daemon, state, logger, answers } = this.deps;
    await answers.wait();
    if (!daemon.accepts({ type: 'reset' })) return;
    const keepAs = this.isTold ? undefined : asideName(currentDate());
    await daemon.reset(() => forgetMember(this.deps, keepAs));
    const kept = keepAs === undefined ? {} : { stateKeptIn: path.join(state.path, keepAs) };
    logger.warn({ event: 'member-reset', ...kept });
  }
}

/** Name of the directory for the state of a member that was removed; one per second is enough. */
export function asideName(now: Date): string {
  return `removed.${now.toISOString().replace(/[-:]|\..*/g, '')}`;
}
