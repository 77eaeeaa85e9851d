/** Decides when this member adds the jobs of each reconciler. */
import { ClusterState } from '@microcluster/nest';
import { clearTimeout, setTimeout } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import {
  BackgroundLoops,
  POLL_INTERVAL_MS,
  type ServiceLoop,
  type Step,
} from '../common/background-loops.js';
import { contentionDelayMs } from '../common/contention.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { ChangeNotices, type Notice } from './change-notices.js';

/** The member that has announced a change adds its job. The others wait this long, in case it cannot. */
const BYSTANDER_DELAY_MS = 250;

interface Running {
  readonly source: string;
  readonly name: string;
  readonly loop: ServiceLoop;
  /** Wakes the loop for its next check. */
  timer?: ReturnType<typeof setTimeout>;
}

@Injectable()
export class ReconcilerLoops {
  private readonly running: Running[] = [];

  constructor(
    private readonly cluster: ClusterState,
    private readonly loops: BackgroundLoops,
    runtime: ServiceRuntime,
    notices: ChangeNotices,
  ) {
    notices.on((notice) => {
      for (const it of this.running) if (notice.concerns(it.source)) this.react(it, notice);
    });
    runtime.register(async ({ stopping }) => {
      for (const { name } of this.running) notices.reconcilers.add(name);
      await Promise.all(this.running.map(({ loop }) => loop.run(stopping)));
      notices.reconcilers.clear();
      for (const { timer } of this.running) clearTimeout(timer);
    });
  }

  /**
   * Calls `addDue` after changes of the table `source`, and when it has said that more is due.
   *
   * @param name identifies the reconciler. Members that have it leave the work to the one that announces the changes.
   */
  add(source: string, name: string, addDue: Step): void {
    if (this.cluster.isWitness) return;
    const loop = this.loops.create(async () => {
      // A notice that arrives during the step may bring this check forward.
      schedule(running, POLL_INTERVAL_MS);
      const dueMs = await addDue();
      if (dueMs >= POLL_INTERVAL_MS) return Infinity;
      return dueMs <= 0 ? 0 : dueMs + this.spreadMs();
    });
    const running: Running = { source, name, loop };
    this.running.push(running);
  }

  private react(running: Running, { isOwn, reconcilers, pauseMs }: Notice): void {
    const delayMs = BYSTANDER_DELAY_MS + this.spreadMs();
    if (isOwn) running.loop.wake();
    else if (!reconcilers.includes(running.name)) running.loop.wakeAfter(delayMs);
    // The sender also adds the jobs of all earlier changes, so each of its notices postpones this member's check.
    else schedule(running, 2 * pauseMs + delayMs);
  }

  private spreadMs(): number {
    return contentionDelayMs(this.cluster, BYSTANDER_DELAY_MS);
  }
}

function schedule(running: Running, delayMs: number): void {
  clearTimeout(running.timer);
  running.timer = setTimeout(
    () => running.loop.wake(),
    Math.min(delayMs, POLL_INTERVAL_MS),
  ).unref();
}
