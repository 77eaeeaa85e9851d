/** Decides when this member adds the jobs of each reconciler. */
import { ClusterState } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import {
  BackgroundLoops,
  POLL_INTERVAL_MS,
  type BackgroundLoop,
  type Step,
} from '../common/background-loop.js';
import { contentionDelayMs } from '../common/contention.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { ChangeNotices } from './change-notices.js';

/** The member that has written a change adds its job. The others wait this long, in case its release cannot. */
const BYSTANDER_DELAY_MS = 250;

@Injectable()
export class ReconcilerLoops {
  private readonly running: { readonly source: string; readonly loop: BackgroundLoop }[] = [];

  constructor(
    private readonly cluster: ClusterState,
    private readonly loops: BackgroundLoops,
    runtime: ServiceRuntime,
    notices: ChangeNotices,
  ) {
    notices.on(({ concerns, isOwn }) => {
      for (const { source, loop } of this.running) {
        if (concerns(source)) loop.wakeAfter(isOwn ? 0 : BYSTANDER_DELAY_MS + this.spreadMs());
      }
    });
    runtime.register(async ({ stopping }) => {
      await Promise.all(this.running.map(({ loop }) => loop.run(stopping)));
    });
  }

  /** Calls `addDue` after changes of the table `source`, and when it has said that more is due. */
  add(source: string, addDue: Step): void {
    const loop = this.loops.create(async () => {
      const dueMs = await addDue();
      return dueMs <= 0 ? 0 : Math.min(dueMs + this.spreadMs(), POLL_INTERVAL_MS);
    });
    this.running.push({ source, loop });
  }

  private spreadMs(): number {
    return contentionDelayMs(this.cluster, BYSTANDER_DELAY_MS);
  }
}
