/** Simulates members that exchange their samples, and checks the merged series. */
import { beforeEach, describe, expect, it } from 'vitest';
import { batchSchema, HistoryBuffer, type Batch } from './history-buffer.js';
import type { History, HistoryRange } from './history.types.js';
import { mergeHistory } from './merge-history.js';
import { hourOf, SLOT_MS, SLOTS_PER_DAY, SLOTS_PER_HOUR } from './sample-log.js';
import { Timeline } from './timeline.js';

const START_MS = Date.UTC(2026, 5, 1, 12);
let elapsedMs: number;

class Member {
  buffer: HistoryBuffer;
  isRunning = true;
  /** The members that this one has no connection to. */
  blocked: readonly Member[] = [];
  /** The duration of each write in a slot. */
  writes = [2, 2, 2, 2, 2];

  constructor(
    readonly name: string,
    public skewMs = 0,
  ) {
    this.buffer = this.open([]);
  }

  open(saved: readonly Batch[]): HistoryBuffer {
    const wall = () => START_MS + elapsedMs + this.skewMs;
    return new HistoryBuffer(this.name, new Timeline({ wall, monotonic: () => elapsedMs }), saved);
  }

  reaches(other: Member): boolean {
    return other.isRunning && !this.blocked.includes(other) && !other.blocked.includes(this);
  }

  round(members: readonly Member[]): void {
    const { buffer } = this;
    for (const durationMs of this.writes) buffer.recordWrite(durationMs);
    for (const other of members.filter((member) => member !== this && this.reaches(member))) {
      const batch = other.buffer.batchAfter(other.buffer.logs.values(), buffer.positions());
      buffer.receive(other.name, overTheWire(batch), buffer.timeline.now());
    }
    buffer.recordProbe(
      members.map(({ name }) => name),
      members.filter((member) => !this.reaches(member)).map(({ name }) => name),
    );
  }

  history(range: HistoryRange = '15m'): History {
    const { buffer } = this;
    const input = {
      logs: [...buffer.logs.values()],
      members: ['a', 'b', 'c'],
      lastSlot: buffer.advance() - 1,
      aheadMs: buffer.timeline.aheadMs,
    };
    return mergeHistory(input, range);
  }

  /** The last values of the cluster's write rate. */
  rates(count: number, range?: HistoryRange): (number | null)[] {
    return this.history(range).writes_per_second.slice(-count);
  }

  availabilityOf(index: number, count: number): (number | null)[] | undefined {
    return this.history().members[index]?.availability.slice(-count);
  }
}

const overTheWire = (batch: Batch) => batchSchema.parse(JSON.parse(JSON.stringify(batch)));
const repeated = (count: number, value: number | null) =>
  Array.from({ length: count }, () => value);

let a: Member, b: Member, c: Member;

function run(slots: number, members = [a, b, c]): void {
  for (let slot = 0; slot < slots; slot += 1) {
    elapsedMs += SLOT_MS;
    for (const member of members) if (member.isRunning) member.round(members);
  }
}

beforeEach(() => {
  elapsedMs = 2_600;
  [a, b, c] = [new Member('a'), new Member('b'), new Member('c')];
});

describe('the totals', () => {
  it.each<[HistoryRange, number, number]>([
    ['15m', 5, 180],
    ['1h', 10, 360],
    ['6h', 60, 360],
    ['24h', 240, 360],
  ])('add the writes of all members in the range %s', (range, step, points) => {
    run(55);
    const history = a.history(range);
    expect(history.step_seconds).toBe(step);
    expect(history.times).toHaveLength(points);
    expect(history.writes_per_second.at(-1)).toBe(3);
    expect(history.writes_per_second[0]).toBeNull();
  });

  it('merge histograms instead of averaging percentiles', () => {
    a.writes = Array.from({ length: 98 }, () => 2);
    [b.writes, c.writes] = [[500], [500]];
    run(3);
    const { latency_p50_ms: p50, latency_p99_ms: p99 } = a.history();
    expect(Math.abs((p50.at(-1) ?? 0) / 2 - 1)).toBeLessThan(0.1);
    expect(Math.abs((p99.at(-1) ?? 0) / 500 - 1)).toBeLessThan(0.1);
  });

  it('omit a member without metrics, and say so', () => {
    for (let slot = 0; slot < 3; slot += 1) {
      run(1, [a, b]);
      for (const { buffer } of [a, b]) buffer.recordProbe(['a', 'b', 'c'], []);
    }
    expect(a.rates(1)).toEqual([2]);
    expect(a.history().members.map((member) => member.has_metrics)).toEqual([true, true, false]);
    expect(a.availabilityOf(2, 1)).toEqual([1]);
  });
});

describe('after a failure', () => {
  it('keeps the past of a dead member, with a gap for the writes that it could not report', () => {
    run(4);
    c.isRunning = false;
    run(3);
    expect(a.rates(6)).toEqual([3, 3, 3, null, 2, 2]);
    expect(a.availabilityOf(2, 6)).toEqual([1, 1, 1, 1, 0, 0]);
  });

  it('shows a gap on an isolated member, and fills it when the partition ends', () => {
    run(2);
    a.blocked = [b, c];
    run(4);
    expect(a.rates(3)).toEqual(repeated(3, null));
    a.blocked = [];
    run(1);
    expect(a.rates(4)).toEqual(repeated(4, 3));
    expect(a.availabilityOf(0, 5)).toEqual([1, 0, 0, 0, 0]);
    expect(a.availabilityOf(1, 5)).toEqual(repeated(5, 1));
  });

  it('counts a member that only a third member reaches', () => {
    a.blocked = [b];
    run(5);
    expect(a.rates(4).slice(0, 3)).toEqual([3, 3, 3]);
    expect(a.availabilityOf(1, 4)).toEqual(repeated(4, 1));
  });
});

describe('the clocks', () => {
  it('may differ between the members', () => {
    [b, c] = [new Member('b', 3_600_000 + 2_000), new Member('c', -61_000)];
    run(4);
    c.writes = [];
    run(4);
    expect(a.rates(7)).toEqual([3, 3, 3, 3, 2, 2, 2]);
  });

  it('may jump, which only changes the labels', () => {
    run(3);
    a.skewMs = -86_400_000;
    run(3);
    expect(a.rates(5)).toEqual(repeated(5, 3));
    expect(b.rates(5)).toEqual(repeated(5, 3));
    expect((b.history().times.at(-1) ?? 0) - (a.history().times.at(-1) ?? 0)).toBe(86_400);
  });
});

describe('a restart', () => {
  const restart = (downSlots: number, skewMs: number) => {
    run(3, [a]);
    a.buffer.finish();
    const saved = [...a.buffer.changedHours].map((hour) => overTheWire(a.buffer.batchOfHour(hour)));
    elapsedMs += downSlots * SLOT_MS;
    a.skewMs = skewMs;
    a.buffer = a.open(saved);
    run(2, [a]);
  };

  it('keeps the samples, and leaves a gap', () => {
    restart(3, 0);
    expect(a.rates(7)).toEqual([1, 1, 1, null, null, 0, 1]);
  });

  it('does not overwrite samples if the clock has gone back', () => {
    restart(3, -600_000);
    expect(a.rates(5)).toEqual([1, 1, 1, 0, 1]);
  });
});

it('keeps at most a day, and drops the log of a member that has left', () => {
  run(2);
  elapsedMs += (SLOTS_PER_DAY + SLOTS_PER_HOUR) * SLOT_MS;
  const now = a.buffer.advance();
  expect([...a.buffer.logs.keys()]).toEqual(['a']);
  expect(a.buffer.own.minutes.size).toBeLessThanOrEqual(24 * 60 + 1);
  expect(hourOf(Math.min(...a.buffer.own.slots.keys()))).toBe(hourOf(now) - 1);
});
