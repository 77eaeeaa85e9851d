/** This member's log and its copies of the other members' logs. It does no I/O. */
import { z } from 'zod';
import { Histogram } from './latencies.js';
import {
  excerptSchema,
  hourOf,
  SampleLog,
  SLOT_MS,
  slotAt,
  SLOTS_PER_DAY,
  SLOTS_PER_HOUR,
  SLOTS_PER_MINUTE,
  type Sample,
} from './sample-log.js';
import type { Timeline } from './timeline.js';

/** Parts of logs, as a member sends them or stores them. */
export const batchSchema = z.object({
  /** The time on the sender's timeline. */
  now_ms: z.number(),
  /** That timeline minus the sender's wall clock. */
  ahead_ms: z.number(),
  logs: z.array(excerptSchema),
});
export type Batch = z.output<typeof batchSchema>;

type Probe = Pick<Sample, 'probes' | 'members' | 'failures'>;

const NO_PROBE: Probe = { probes: 0, members: [], failures: [] };

export class HistoryBuffer {
  readonly own: SampleLog;
  readonly logs = new Map<string, SampleLog>();
  /** The local hours whose samples have changed since they were last saved. */
  readonly changedHours = new Set<number>();
  /** The slot that is being measured. */
  private slot: number;
  private readonly latencies = new Histogram();
  private probe = NO_PROBE;

  /** @param saved what an earlier process has stored */
  constructor(
    name: string,
    readonly timeline: Timeline,
    saved: readonly Batch[] = [],
  ) {
    this.own = this.logOf(name);
    const batches = saved.toSorted((a, b) => a.now_ms - b.now_ms);
    for (const excerpt of batches.flatMap(({ logs }) => logs)) {
      const log = this.logOf(excerpt.name);
      log.offsetMs = excerpt.offset_ms;
      log.merge(excerpt);
    }
    const newest = batches.at(-1);
    if (newest !== undefined) {
      const notBeforeMs = Math.max(newest.now_ms, (this.own.last + 1) * SLOT_MS);
      timeline.resume({ aheadMs: newest.ahead_ms, notBeforeMs });
    }
    this.slot = slotAt(timeline.now());
    this.prune();
  }

  /** Runs for every write, so it must stay cheap. */
  recordWrite(durationMs: number): void {
    this.advance();
    this.latencies.record(durationMs);
  }

  recordProbe(members: readonly string[], unavailable: readonly string[]): void {
    this.advance();
    this.probe = { probes: 1, members, failures: unavailable.map((name) => [name, 1]) };
  }

  /** Records that nothing is known about `members`, so that this member's writes are not taken for the cluster's. */
  recordUnknown(members: readonly string[]): void {
    this.advance();
    this.probe = { ...NO_PROBE, members };
  }

  /** Moves the slots that have ended into the log. @returns the current slot */
  advance(): number {
    const current = slotAt(this.timeline.now());
    if (current > this.slot) this.closeSlotsBefore(current);
    return current;
  }

  /** Moves the current slot into the log too, before the process exits. */
  finish(): void {
    this.closeSlotsBefore(this.advance() + 1);
  }

  /** The newest slot of each log, so that another member sends only newer samples. */
  positions(): Map<string, number> {
    return new Map([...this.logs].map(([name, log]) => [name, log.last]));
  }

  /** The samples of the given logs that are newer than `positions`. */
  batchAfter(logs: Iterable<SampleLog>, positions: ReadonlyMap<string, number>): Batch {
    this.advance();
    return this.batchOf(
      [...logs].map((log) => log.excerpt((positions.get(log.name) ?? -Infinity) + 1)),
    );
  }

  /** The samples of all logs in one local hour. */
  batchOfHour(hour: number): Batch {
    const first = hour * SLOTS_PER_HOUR;
    return this.batchOf(
      [...this.logs.values()].map((log) =>
        log.excerpt(first - log.shift, first + SLOTS_PER_HOUR - 1 - log.shift),
      ),
    );
  }

  /**
   * @param sentAtMs when `sender` created the batch, on the local timeline
   * @param isOnlySource whether this member measures no other offsets
   */
  receive(sender: string, batch: Batch, sentAtMs: number, isOnlySource = false): void {
    for (const excerpt of batch.logs) {
      // Prefer this member's own measurement, because a relayed offset is older and less exact.
      const isBest = isOnlySource ? excerpt.name !== this.own.name : excerpt.name === sender;
      const takesOffset = isBest || !this.logs.has(excerpt.name);
      const log = this.logOf(excerpt.name);
      if (takesOffset) log.offsetMs = excerpt.offset_ms + sentAtMs - batch.now_ms;
      for (const slot of log.merge(excerpt)) this.changedHours.add(hourOf(slot + log.shift));
    }
  }

  private closeSlotsBefore(end: number): void {
    // After a pause of the process, the skipped slots have no writes and no probe.
    for (let slot = Math.max(this.slot, end - SLOTS_PER_DAY); slot < end; slot += 1) {
      this.own.append(slot, { slots: 1, latencies: this.latencies.take(), ...this.probe });
      this.changedHours.add(hourOf(slot));
      this.probe = NO_PROBE;
    }
    // The file of the hour whose slots expire now shrinks to its minutes.
    if (hourOf(end) > hourOf(this.slot)) this.changedHours.add(hourOf(end) - 2);
    const isNewMinute =
      Math.floor(end / SLOTS_PER_MINUTE) > Math.floor(this.slot / SLOTS_PER_MINUTE);
    this.slot = end;
    if (isNewMinute) this.prune();
  }

  private prune(): void {
    for (const log of this.logs.values()) {
      const hadSamples = log.minutes.size > 0;
      log.prune(this.slot);
      if (hadSamples && log.minutes.size === 0 && log !== this.own) this.logs.delete(log.name);
    }
  }

  private logOf(name: string): SampleLog {
    const log = this.logs.get(name) ?? new SampleLog(name);
    this.logs.set(name, log);
    return log;
  }

  private batchOf(logs: Batch['logs']): Batch {
    return { now_ms: this.timeline.now(), ahead_ms: this.timeline.aheadMs, logs };
  }
}
