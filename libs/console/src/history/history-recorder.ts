/** Measures this member's writes, probes the other members in every slot, and copies their samples. */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import {
  ClusterState,
  ManagementServer,
  messageOf,
  Metrics,
  OnDatabaseOpen,
  OnPreInit,
} from '@microcluster/nest';
import { inRootContext, sleep } from '@microcluster/nest/timers';
import { Injectable, Logger, type OnApplicationShutdown, type OnModuleInit } from '@nestjs/common';
import { HistoryBuffer, type Batch } from './history-buffer.js';
import { HistoryFiles } from './history-files.js';
import type { History, HistoryRange } from './history.types.js';
import { mergeHistory } from './merge-history.js';
import { copySamples, type SamplesQuery } from './sample-exchange.js';
import { SLOT_MS, slotAt, SLOTS_PER_MINUTE } from './sample-log.js';
import { Timeline } from './timeline.js';

/** A round starts just after the middle of a slot. By then, the previous slot has ended on every member's timeline. */
const ROUND_START_MS = SLOT_MS / 2 + 100;
/** Ends the probes within their slot. */
const REQUEST_TIMEOUT_MS = 2_000;

@Injectable()
export class HistoryRecorder implements OnModuleInit, OnApplicationShutdown {
  private readonly logger = new Logger('Console');
  private readonly stopped = new AbortController();
  private running: Promise<void> | undefined;
  /** Waits here until the daemon has read its name. */
  private saved: readonly Batch[] = [];
  private buffer: HistoryBuffer | undefined;
  private stopCounting: (() => void) | undefined;
  /** The slot before the latest round. */
  private lastSlot: number | undefined;
  /** After a crash, the other members have samples of this member that it had not saved. They are newer than this slot. */
  private recoverAfter: number | undefined;
  /** The merged series since the latest round, which all open consoles share. */
  private readonly merged = new Map<HistoryRange, History>();
  private isSaveFailing = false;

  constructor(
    private readonly cluster: ClusterState,
    private readonly metrics: Metrics,
    private readonly management: ManagementServer,
    private readonly files: HistoryFiles,
  ) {}

  /** Runs before the daemon starts, because a start without a quorum does not finish. */
  async onModuleInit(): Promise<void> {
    if (!this.management.isEnabled) return;
    this.saved = await this.files.load();
    this.running = inRootContext(() => this.run());
  }

  async onApplicationShutdown(): Promise<void> {
    this.stopped.abort();
    await this.running;
    this.stopCounting?.();
    if (this.running === undefined || this.buffer === undefined) return;
    this.buffer.finish();
    await this.save(this.buffer);
  }

  /** Counts the writes of the application's startup, which may come before the first round. */
  @OnDatabaseOpen()
  startCounting(): void {
    if (this.management.isEnabled) this.open();
  }

  /** A daemon that bootstraps or joins must not bring the history of its previous cluster. */
  @OnPreInit()
  close(): void {
    this.stopCounting?.();
    this.saved = [];
    this.merged.clear();
    this.buffer = this.lastSlot = this.recoverAfter = undefined;
  }

  history(range: HistoryRange): History {
    const history = this.merged.get(range) ?? this.merge(range);
    if (this.lastSlot !== undefined) this.merged.set(range, history);
    return history;
  }

  private merge(range: HistoryRange): History {
    const buffer = this.isMember ? this.open() : undefined;
    const timeline = buffer?.timeline ?? new Timeline();
    const input = {
      logs: [...(buffer?.logs.values() ?? [])],
      members: this.cluster.trustedMembers.map(({ name }) => name),
      lastSlot: this.lastSlot ?? slotAt(timeline.now()) - 1,
      aheadMs: timeline.aheadMs,
    };
    return mergeHistory(input, range);
  }

  /** A member without a management server starts to count its writes here, without a timer or a file. */
  samples({ positions, withCopies }: SamplesQuery): Batch {
    const buffer = this.open();
    return buffer.batchAfter(withCopies ? buffer.logs.values() : [buffer.own], positions);
  }

  private get isMember(): boolean {
    return this.cluster.trustedMembers.some(({ name }) => name === this.cluster.name);
  }

  private open(): HistoryBuffer {
    if (this.buffer !== undefined) return this.buffer;
    const buffer = new HistoryBuffer(this.cluster.name, new Timeline(), this.saved);
    this.saved = [];
    this.recoverAfter = buffer.own.last;
    this.stopCounting = this.metrics.onWrite((durationMs) => buffer.recordWrite(durationMs));
    return (this.buffer = buffer);
  }

  private async run(): Promise<void> {
    const { signal } = this.stopped;
    for (let round = 1; ; round += 1) {
      const now = (this.buffer?.timeline ?? new Timeline()).now();
      const delayMs = SLOT_MS - ((now - ROUND_START_MS) % SLOT_MS);
      await sleep(delayMs, undefined, { signal, ref: false }).catch(() => undefined);
      if (signal.aborted) return;
      if (!this.isMember) {
        if (this.buffer !== undefined) this.close();
        continue;
      }
      const buffer = this.open();
      const slot = buffer.advance();
      await this.copyFromRelay(buffer, await this.probe(buffer), round);
      if (buffer !== this.buffer) continue;
      this.lastSlot = slot - 1;
      this.merged.clear();
      if (round % SLOTS_PER_MINUTE === 0) await this.save(buffer);
    }
  }

  /** Copies each member's own samples, which also shows whether it is available. @returns the members that are */
  private async probe(buffer: HistoryBuffer): Promise<string[]> {
    const signal = this.requestSignal();
    const answers = await this.cluster.askOthers((client, { name }) => {
      const positions = new Map([[name, buffer.logs.get(name)?.last ?? 0]]);
      return copySamples(client, name, buffer, { positions, withCopies: false, signal });
    });
    // The shutdown has aborted the requests, which says nothing about the other members.
    if (this.stopped.signal.aborted) return [];
    const { name: self, databaseStatus } = this.cluster;
    const others = answers.map(({ member }) => member.name);
    const failed = answers.flatMap((answer) => ('error' in answer ? [answer.member.name] : []));
    buffer.recordProbe([self, ...others], databaseStatus.open ? failed : [self, ...failed]);
    return others.filter((name) => !failed.includes(name));
  }

  /** Asks one member in turn for its copies, which cover members that this one cannot reach or has never met. */
  private async copyFromRelay(
    buffer: HistoryBuffer,
    available: readonly string[],
    round: number,
  ): Promise<void> {
    const relays = available.filter((name) => buffer.logs.has(name));
    const relay = relays[round % relays.length];
    if (relay === undefined) return;
    const positions = buffer.positions();
    if (this.recoverAfter !== undefined) positions.set(buffer.own.name, this.recoverAfter);
    const query = { positions, withCopies: true, signal: this.requestSignal() };
    try {
      await this.cluster.askMember(relay, (client) => copySamples(client, relay, buffer, query));
      this.recoverAfter = undefined;
    } catch {
      // The next round asks another member.
    }
  }

  private async save(buffer: HistoryBuffer): Promise<void> {
    try {
      await this.files.save(buffer);
      this.isSaveFailing = false;
    } catch (error) {
      if (!this.isSaveFailing) this.logger.warn(`The history cannot be saved: ${messageOf(error)}`);
      this.isSaveFailing = true;
    }
  }

  private requestSignal(): AbortSignal {
    return AbortSignal.any([this.stopped.signal, timeLimit(REQUEST_TIMEOUT_MS)]);
  }
}
