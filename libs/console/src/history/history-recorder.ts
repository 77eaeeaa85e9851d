/** Measures this member's writes, and copies the samples of the other members in every slot. */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import {
  ClusterState,
  ManagementServer,
  messageOf,
  Metrics,
  OnDatabaseOpen,
  OnPreInit,
} from '@microcluster/nest';
import { anySignal, BackgroundLoop, scaledMs } from '@microcluster/nest/timers';
import { Injectable, Logger, type OnApplicationShutdown, type OnModuleInit } from '@nestjs/common';
import { Collectors } from './collectors.js';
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
/** While no console shows its history, a member that is not a collector copies only in every so many rounds. */
const UNWATCHED_ROUNDS = 6;

@Injectable()
export class HistoryRecorder implements OnModuleInit, OnApplicationShutdown {
  private readonly logger = new Logger('Console');
  private readonly stopped = new AbortController();
  private readonly collectors = new Collectors();
  /** The members whose probes are in progress. */
  private readonly probing = new Set<string>();
  private running: Promise<void> | undefined;
  /** Waits here until the daemon has read its name. */
  private saved: readonly Batch[] = [];
  private buffer: HistoryBuffer | undefined;
  private stopCounting: (() => void) | undefined;
  /** The newest slot of which the latest round has copied all samples. */
  private lastSlot: number | undefined;
  /** After a crash, the other members have samples of this member that it had not saved. They are newer than this slot. */
  private recoverAfter: number | undefined;
  /** The merged series since the latest round, which all open consoles share. */
  private readonly merged = new Map<HistoryRange, History>();
  /** The rounds since the history was last requested. */
  private unwatchedRounds = Infinity;
  private rounds = 0;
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
    const round = () => this.record().then(() => this.untilNextRoundMs());
    const loop = new BackgroundLoop({ round, ref: false });
    this.running = loop.run(this.stopped.signal, this.untilNextRoundMs());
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
    this.unwatchedRounds = 0;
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
  samples({ positions, withCopies }: SamplesQuery, caller: string | undefined): Batch {
    if (!withCopies && caller !== undefined) this.collectors.recordProbe(caller);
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

  private untilNextRoundMs(): number {
    const now = (this.buffer?.timeline ?? new Timeline()).now();
    return SLOT_MS - ((now - ROUND_START_MS) % SLOT_MS);
  }

  private async record(): Promise<void> {
    this.rounds += 1;
    if (!this.isMember) {
      if (this.buffer !== undefined) this.close();
      return;
    }
    const buffer = this.open();
    const lastSlot = await this.exchange(buffer, this.rounds);
    if (buffer !== this.buffer) return;
    this.lastSlot = lastSlot;
    this.merged.clear();
    if (this.rounds % SLOTS_PER_MINUTE === 0) await this.save(buffer);
  }

  /** Runs one round. @returns the newest slot of which it has copied all samples */
  private async exchange(buffer: HistoryBuffer, round: number): Promise<number | undefined> {
    const slot = buffer.advance();
    this.unwatchedRounds += 1;
    const names = this.cluster.trustedMembers.map(({ name }) => name);
    const position = names.indexOf(this.cluster.name);
    const collectors = this.collectors.beginRound(
      position,
      names.length,
      this.cluster.databaseStatus.open,
    );
    if (collectors === undefined) {
      // Ask relays too, because their copies cover members that this one cannot reach or has never met.
      const relays = (await this.probe(buffer)).filter((name) => buffer.logs.has(name));
      await this.copyFrom(relays[round % relays.length], buffer);
      return slot - 1;
    }
    const isDue =
      this.unwatchedRounds <= UNWATCHED_ROUNDS || (round + position) % UNWATCHED_ROUNDS === 0;
    if (!isDue && collectors.length > 0) return this.lastSlot;
    if (!(await this.copyFrom(collectors[position % collectors.length], buffer, true))) {
      buffer.recordUnknown(names);
    }
    // Report two slots back, because the collector is still fetching the previous one.
    return slot - 2;
  }

  /** Copies each member's own samples, which also shows whether it is available. @returns the members that are */
  private async probe(buffer: HistoryBuffer): Promise<string[]> {
    const { name: self, trustedMembers } = this.cluster;
    const others = trustedMembers.map(({ name }) => name).filter((name) => name !== self);
    const available = new Set<string>();
    const probes = others
      .filter((name) => !this.probing.has(name))
      .map((name) => this.probeOne(name, buffer).then(() => available.add(name)));
    await untilAbort(Promise.allSettled(probes), this.requestSignal());
    // Record no failures after the shutdown has aborted the requests.
    if (this.stopped.signal.aborted) return [];
    const failed = others.filter((name) => !available.has(name));
    const { open } = this.cluster.databaseStatus;
    buffer.recordProbe([self, ...others], open ? failed : [self, ...failed]);
    return others.filter((name) => available.has(name));
  }

  private async probeOne(name: string, buffer: HistoryBuffer): Promise<void> {
    const positions = new Map([[name, buffer.logs.get(name)?.last ?? 0]]);
    // A slow probe counts as failed, but continues, because aborting it would close its connection.
    const signal = this.slowRequestSignal();
    this.probing.add(name);
    await this.cluster
      .askMember(name, (client) =>
        copySamples(client, name, buffer, { positions, withCopies: false, signal }),
      )
      .finally(() => this.probing.delete(name));
  }

  /** Asks a member for its copies of all logs. @returns whether it has responded */
  private async copyFrom(
    relay: string | undefined,
    buffer: HistoryBuffer,
    isOnlySource = false,
  ): Promise<boolean> {
    if (relay === undefined) return false;
    const positions = buffer.positions();
    if (this.recoverAfter !== undefined) positions.set(buffer.own.name, this.recoverAfter);
    // Allow more time, because the first response can hold a day of samples of every member.
    const signal = isOnlySource ? this.slowRequestSignal() : this.requestSignal();
    const query = { positions, withCopies: true, signal, isOnlySource };
    try {
      await this.cluster.askMember(relay, (client) => copySamples(client, relay, buffer, query));
      this.recoverAfter = undefined;
      return true;
    } catch {
      return false;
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

  private slowRequestSignal(): AbortSignal {
    const members = this.cluster.trustedMembers.length;
    return this.requestSignal(scaledMs(REQUEST_TIMEOUT_MS, 400, members));
  }

  private requestSignal(timeoutMs: number = REQUEST_TIMEOUT_MS): AbortSignal {
    return anySignal(this.stopped.signal, timeLimit(timeoutMs));
  }
}
