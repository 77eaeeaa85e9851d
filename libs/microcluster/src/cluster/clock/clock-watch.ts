/** Compares this member's clock with the voters', and tells which of them are wrong. See DESIGN.md. */
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { backoffDelay, currentDate, performance } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import type { NodeInfo } from '@microcluster/dqlite';
import type { RuntimeRound, DatabaseRuntime } from '../../database/engine/database-runtime.js';
import type { EventLogger } from '../../errors/log-events.js';
import { sameAddress } from '../../protocol/address.js';
import { isPlausibleTime } from '../../protocol/time.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { ClusterClock } from './cluster-clock.js';
import { agreesWith, type ClusterTime } from './decide-time.js';
import type { LastMajority } from './last-majority.js';

/** How often the local clock is checked for a step. A comparison that was not conclusive is first repeated this soon. */
const TICK_MS = 1_000;
/** The longest time between two comparisons, and the same while the result overrides the local clock. */
const INTERVAL_MS = { agreeing: 60_000, overriding: 5_000 };
/** If no peer responds for this long, the last result is discarded. */
const MAX_AGE_MS = 5 * 60_000;
/** Two peers can outvote the local clock. */
const MIN_PEERS = 2;

export interface ClockWatchDeps {
  readonly clock: ClusterClock;
  readonly majority: LastMajority;
  readonly identity: Pick<MemberIdentity, 'address'>;
  readonly peers: {
    others(): readonly { readonly address: string }[];
    readClock(address: string, signal: AbortSignal): Promise<ClusterTime | undefined>;
  };
  readonly lifecycle: { onTransition(listener: (state: { readonly name: string }) => void): void };
  readonly runtime: {
    readonly opened: Pick<DatabaseRuntime, 'members'>;
    onRound(listener: (round: RuntimeRound) => Promise<void>): void;
  };
  /** The timeout of each request, in milliseconds. */
  readonly probeMs: number;
  readonly logger: Pick<EventLogger, 'log' | 'warn'>;
}

/** All times in this class are offsets from the monotonic clock, so that a reading stays valid. */
export class ClockWatch {
  private readonly loop = new BackgroundLoop({
    round: (signal) => this.round(signal),
    onError: (error) => this.deps.logger.log({ event: 'clocks-not-compared', error }),
  });
  private isActive = false;
  private nodes: readonly NodeInfo[] = [];
  /** What the last comparison was based on. A change causes the next one. */
  private compared = { peers: '', own: Infinity, at: -Infinity };
  private intervalMs = 0;
  private respondedAt = -Infinity;
  /** How many comparisons in a row have found the local clock wrong. `undefined` before the first has ended. */
  private timesWrong: number | undefined;
  private wrongPeers: readonly string[] = [];
  private onResponse = (): void => undefined;

  constructor(private readonly deps: ClockWatchDeps) {
    deps.runtime.onRound(async ({ members }) => {
      this.nodes = members;
    });
    deps.lifecycle.onTransition(({ name }) => {
      this.isActive = name === 'ready';
      if (name === 'stopping') void this.loop.stop();
    });
  }

  /** Call this when the database has opened. Resolves as soon as one peer's clock is known, or none can be read. */
  async start(signal: AbortSignal): Promise<void> {
    const { clock, runtime, probeMs } = this.deps;
    clock.update(undefined);
    await untilAbort(this.deps.majority.load(), signal);
    if (this.nodes.length === 0)
      this.nodes = await runtime.opened
        .members(anySignal(signal, timeLimit(probeMs)))
        .catch(() => []);
    this.compared.at = -Infinity;
    const responded = new Promise<void>((resolve) => (this.onResponse = resolve));
    this.loop.schedule({ intervalMs: TICK_MS });
    this.loop.wake();
    await untilAbort(Promise.race([responded, this.loop.settled()]), signal);
  }

  /** Whether the local clock is wrong. */
  get isWrong(): boolean {
    if (!isPlausibleTime(currentDate().getTime())) return this.timesWrong !== 0;
    // Wait for a second comparison, because all clocks may have been stepped at almost the same time.
    return (this.timesWrong ?? 0) > 1;
  }

  /** The `addresses` with a wrong clock. If there are any, the next comparison comes soon, to notice a correction. */
  wrongAmong(addresses: readonly string[]): string[] {
    const wrong = addresses.filter((it) => this.wrongPeers.some((peer) => sameAddress(peer, it)));
    if (wrong.length > 0) this.intervalMs = Math.min(this.intervalMs, INTERVAL_MS.overriding);
    return wrong;
  }

  private async round(signal: AbortSignal): Promise<void> {
    if (!this.isActive) return;
    // Read the clock, because it notices a step only then.
    this.deps.clock.now();
    const peers = this.referencePeers();
    const hasChanged =
      peers.join() !== this.compared.peers || Math.abs(ownOffset() - this.compared.own) > TICK_MS;
    if (hasChanged) this.intervalMs = 0;
    if (this.timesWrong === 1 || performance.now() - this.compared.at >= this.intervalMs)
      await this.compare(peers, signal);
  }

  /** The addresses of the other voters. If they are too few, further members fill the list. */
  private referencePeers(): string[] {
    const others = this.deps.peers.others().map(({ address }) => address);
    const voters = others.filter((other) => this.voterAt(other) !== undefined);
    return [...new Set([...voters, ...others])].slice(0, Math.max(MIN_PEERS, voters.length)).sort();
  }

  private async compare(peers: readonly string[], signal: AbortSignal): Promise<void> {
    const { clock, majority, identity, probeMs } = this.deps;
    const own = { earliest: ownOffset(), latest: ownOffset() };
    this.compared = { peers: peers.join(), own: own.earliest, at: performance.now() };
    const readings = new Map<string, ClusterTime>();
    const all = (): Map<string, ClusterTime> => new Map(readings).set(identity.address, own);
    const read = async (address: string): Promise<void> => {
      const timeout = anySignal(signal, timeLimit(probeMs));
      const reading = await this.deps.peers.readClock(address, timeout);
      if (reading === undefined) return;
      readings.set(address, reading);
      this.respondedAt = performance.now();
      // Use the first result at once, without waiting for a peer that is down.
      if (clock.time === undefined) clock.update(majority.decide(all()));
      this.onResponse();
    };
    await Promise.all(peers.map(read));
    if (readings.size > 0) {
      this.conclude(majority.decide(all()), own, readings);
      // Do not wait for the disk, which may hang. A member that was removed meanwhile must not write to it.
      if (this.isActive) void majority.record(all(), peers);
    } else if (peers.length === 0 || performance.now() - this.respondedAt > MAX_AGE_MS) {
      clock.update(undefined);
      this.timesWrong = 0;
      this.wrongPeers = [];
    }
    const isOverriding = Math.abs(clock.now().getTime() - currentDate().getTime()) > TICK_MS;
    const longestMs = INTERVAL_MS[isOverriding ? 'overriding' : 'agreeing'];
    const isConclusive =
      readings.size === peers.length && [...readings.values()].every((it) => agreesWith(it, own));
    this.intervalMs = isConclusive
      ? longestMs
      : backoffDelay(Math.max(this.intervalMs, TICK_MS / 2), longestMs);
  }

  private conclude(
    offset: ClusterTime,
    own: ClusterTime,
    readings: ReadonlyMap<string, ClusterTime>,
  ): void {
    const { clock, logger } = this.deps;
    clock.update(offset);
    const wasWrong = (this.timesWrong ?? 0) > 0;
    const isWrong = !agreesWith(own, offset);
    const wrong = [...readings].filter(([, reading]) => !agreesWith(reading, offset));
    this.wrongPeers = wrong.map(([address]) => address);
    this.timesWrong = isWrong ? (this.timesWrong ?? 0) + 1 : 0;
    if (isWrong === wasWrong) return;
    const times = { local: currentDate().toISOString(), cluster: clock.now().toISOString() };
    if (isWrong) logger.warn({ event: 'clock-wrong', ...times });
    else logger.log({ event: 'clock-corrected', ...times });
  }

  private voterAt(address: string): NodeInfo | undefined {
    return this.nodes.find((node) => node.role === 'voter' && sameAddress(node.address, address));
  }
}

function ownOffset(): number {
  return currentDate().getTime() - performance.now();
}
