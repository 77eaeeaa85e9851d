/** Remembers the time of the last majority of clocks, which breaks a tie. See DESIGN.md. */
import { performance } from '@microcluster/dqlite/internal/timers';
import { clockSkewsFile, type ClockSkews } from '../../state/clock-skews.js';
import {
  decideTime,
  gapMs,
  majorityTime,
  NOISE_MS,
  shifted,
  type ClusterTime,
} from './decide-time.js';

/** The clocks of one comparison by member address, including the local one. */
type Readings = ReadonlyMap<string, ClusterTime>;

/** All times that this class takes and returns are offsets from the monotonic clock. */
export class LastMajority {
  private offset: ClusterTime | undefined;
  /** The content of the file. It replaces `offset` after a restart, which resets the monotonic clock. */
  private skews: ClockSkews = {};
  private isSaving = false;

  constructor(private readonly state: { readonly path: string }) {}

  async load(): Promise<void> {
    this.offset = undefined;
    this.skews = (await clockSkewsFile.read(this.state.path)) ?? {};
  }

  /** The cluster's time. */
  decide(readings: Readings): ClusterTime {
    const now = performance.now();
    return this.majorityOf(readings) ?? shifted(decideTime(timesOf(readings, now)), -now);
  }

  /**
   * Call this with each complete comparison. It takes effect at once, and resolves when the file is written. Never
   * rejects: the next call retries.
   *
   * @param asked the peers of the comparison. Those without a reading keep their skew.
   */
  async record(readings: Readings, asked: readonly string[]): Promise<void> {
    const offset = this.majorityOf(readings);
    this.offset = offset;
    if (offset === undefined || this.isSaving) return;
    const stored = (address: string): number => this.skews[address] ?? 0;
    const current = new Map(asked.map((address) => [address, stored(address)]));
    for (const [address, reading] of readings) {
      const isWrong = gapMs(reading, offset) > NOISE_MS;
      current.set(address, isWrong ? Math.round(reading.latest - offset.latest) : 0);
    }
    if ([...current].every(([address, ms]) => Math.abs(ms - stored(address)) <= NOISE_MS)) return;
    const skews = Object.fromEntries([...current].filter(([, ms]) => ms !== 0));
    this.isSaving = true;
    this.skews = await clockSkewsFile.write(this.state.path, skews).then(
      () => skews,
      () => this.skews,
    );
    this.isSaving = false;
  }

  private majorityOf(readings: Readings): ClusterTime | undefined {
    const now = performance.now();
    const last =
      this.offset === undefined
        ? majorityTime(timesOf(readings, now, this.skews))
        : shifted(this.offset, now);
    const time = majorityTime(timesOf(readings, now), last);
    return time && shifted(time, -now);
  }
}

/** What the clocks show at the monotonic time `now`, minus their `skews`. */
function timesOf(readings: Readings, now: number, skews: ClockSkews = {}): ClusterTime[] {
  return [...readings].map(([address, offset]) => shifted(offset, now - (skews[address] ?? 0)));
}
