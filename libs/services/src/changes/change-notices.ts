/** Wakes the readers of the log on all members after this member has written to it. A lost notice only delays them. */
import { ClusterBus, ClusterState, LocalWrites } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { BackgroundLoops } from '../common/background-loop.js';
import { SMALL_CLUSTER } from '../common/contention.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { pause } from '../common/signals.js';
import { ChangeLog, isAfter, type Position, type Progress } from './change-log.js';

const TOPIC = 'services.changes';
/** A read of the head that has covered several writes is followed by a pause of 1 ms for each, up to this limit. */
const MAX_PAUSE_MS = 50;

export interface Notice {
  /** Whether the table may have changed. */
  readonly concerns: (source: string) => boolean;
  /** Whether this member has sent it. */
  readonly isOwn: boolean;
}

@Injectable()
export class ChangeNotices {
  /** Some member has announced every entry up to here. */
  private announced: Position | undefined;
  private unreadWrites = 0;

  constructor(
    private readonly bus: ClusterBus,
    private readonly cluster: ClusterState,
    private readonly log: ChangeLog,
    writes: LocalWrites,
    runtime: ServiceRuntime,
    loops: BackgroundLoops,
  ) {
    bus.on<Progress>(TOPIC, (progress) => {
      if (this.announced === undefined || isAfter(progress, this.announced))
        this.announced = progress;
    });
    runtime.register(async ({ closing }) => {
      const loop = loops.create(() => this.announce(closing));
      const unsubscribe = writes.onWrite(() => {
        this.unreadWrites += 1;
        loop.wake();
      });
      await loop.run(closing);
      unsubscribe();
    });
  }

  on(listener: (notice: Notice) => void): void {
    this.bus.on<Progress>(TOPIC, ({ sources }, { from }) =>
      listener({
        concerns: (source) => sources?.includes(source) ?? true,
        isOwn: from === this.cluster.name,
      }),
    );
    this.bus.on('gap', () => listener({ concerns: () => true, isOwn: false }));
  }

  private async announce(closing: AbortSignal): Promise<number> {
    const writes = this.unreadWrites;
    if (writes === 0) return Infinity;
    const progress = await this.log.progressSince(this.announced);
    this.unreadWrites -= writes;
    this.announced = progress;
    if (progress.sources?.length !== 0) this.bus.emit(TOPIC, progress);
    // Every member reads the log after a notice, so a larger cluster gets fewer of them.
    const factor = Math.max(1, this.cluster.trustedMembers.length / SMALL_CLUSTER);
    if (writes > 1) await pause(Math.min(writes, MAX_PAUSE_MS) * factor, closing);
    return Infinity;
  }
}
