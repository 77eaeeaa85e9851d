/** Merges the members' logs into the series of the charts. Pure. */
import type { History, HistoryRange } from './history.types.js';
import { countOf, Histogram } from './latencies.js';
import { SLOT_MS, SLOTS_PER_MINUTE, type Sample, type SampleLog } from './sample-log.js';

const SLOT_SECONDS = SLOT_MS / 1_000;

/** The length of a step in slots, and the number of steps. */
export const RANGES: Readonly<Record<HistoryRange, { step: number; points: number }>> = {
  '15m': { step: 1, points: 180 },
  '1h': { step: 2, points: 360 },
  '6h': { step: SLOTS_PER_MINUTE, points: 360 },
  '24h': { step: 4 * SLOTS_PER_MINUTE, points: 360 },
};

export interface HistoryInput {
  readonly logs: readonly SampleLog[];
  /** The names of the current members. */
  readonly members: readonly string[];
  /** The newest local slot for which the other members' samples have been requested. */
  readonly lastSlot: number;
  /** The local timeline minus the wall clock. */
  readonly aheadMs: number;
}

/** What is known about one member in one slot or minute, counted in slots. */
interface Evidence {
  readonly own: Sample | undefined;
  readonly probes: number;
  readonly available: number;
}

/** The evidence about each member in one slot or minute. */
type Period = ReadonlyMap<string, Evidence>;

export function mergeHistory(input: HistoryInput, range: HistoryRange): History {
  const { step, points } = RANGES[range];
  const length = step < SLOTS_PER_MINUTE ? 1 : SLOTS_PER_MINUTE;
  const samples = samplesByPeriod(input.logs, length);
  const first = Math.floor(input.lastSlot / step) - points + 1;
  const starts = Array.from({ length: points }, (_, at) => (first + at) * step);
  const steps = starts.map((start) =>
    Array.from({ length: step / length }, (_, at) => start + at * length)
      .filter((slot) => slot <= input.lastSlot)
      .map((slot) => evidenceOf(samples.get(slot) ?? new Map())),
  );
  const logged = new Set(input.logs.map(({ name }) => name));
  const totals = steps.map((periods) => totalOf(periods, logged));
  const aheadSlots = Math.round(input.aheadMs / SLOT_MS);
  return {
    step_seconds: step * SLOT_SECONDS,
    times: starts.map((slot) => (slot - aheadSlots) * SLOT_SECONDS),
    writes_per_second: totals.map((total) => round(total?.rate)),
    latency_p50_ms: totals.map((total) => round(total?.latencies.percentile(0.5))),
    latency_p99_ms: totals.map((total) => round(total?.latencies.percentile(0.99))),
    members: input.members
      .toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
      .map((name) => ({
        name,
        has_metrics: logged.has(name),
        availability: steps.map((periods) => round(availabilityOf(periods, name))),
      })),
  };
}

/** The members' samples by the first local slot of the period that they overlap most. */
function samplesByPeriod(
  logs: readonly SampleLog[],
  length: number,
): Map<number, Map<string, Sample>> {
  const periods = new Map<number, Map<string, Sample>>();
  for (const log of logs) {
    const shift = Math.round(log.shift / length) * length;
    for (const [slot, sample] of length === 1 ? log.slots : log.minutes) {
      const period = periods.get(slot + shift) ?? new Map<string, Sample>();
      periods.set(slot + shift, period.set(log.name, sample));
    }
  }
  return periods;
}

/** A member is available if any other member reaches it. Its own probes count only if no other member has any. */
function evidenceOf(samples: ReadonlyMap<string, Sample>): Period {
  const byOthers = new Map<string, { probes: number; available: number }>();
  // Keep only two samples of each kind, which cover each other. Most members report the same.
  const kinds = new Map<string, number>();
  for (const [observer, sample] of samples) {
    const kind = `${sample.members.length} ${sample.probes} ${sample.failures.join()}`;
    const earlier = kinds.get(kind) ?? 0;
    if (earlier === 2) continue;
    kinds.set(kind, earlier + 1);
    for (const name of sample.members) {
      if (name === observer) continue;
      const seen = byOthers.get(name) ?? { probes: 0, available: 0 };
      seen.probes = Math.max(seen.probes, sample.probes);
      seen.available = Math.max(seen.available, successesOf(sample, name));
      byOthers.set(name, seen);
    }
  }
  const names = new Set([...samples.keys(), ...byOthers.keys()]);
  return new Map(
    [...names].map((name) => {
      const own = samples.get(name);
      const { probes = 0, available = 0 } = byOthers.get(name) ?? {};
      // Within a minute, the others may have been down for a part of the time.
      const alone = Math.max(0, (own?.probes ?? 0) - probes);
      const availableAlone = Math.min(alone, own === undefined ? 0 : successesOf(own, name));
      return [name, { own, probes: probes + alone, available: available + availableAlone }];
    }),
  );
}

function successesOf({ probes, failures }: Sample, name: string): number {
  return probes - (failures.find(([failed]) => failed === name)?.[1] ?? 0);
}

function availabilityOf(periods: readonly Period[], name: string): number | null {
  const probes = sum(periods, (period) => period.get(name)?.probes ?? 0);
  return probes === 0 ? null : sum(periods, (period) => period.get(name)?.available ?? 0) / probes;
}

/**
 * The writes of one step, or `undefined` if the sum would be wrong. An unavailable member without samples has no
 * writes. An available one has writes that are unknown, and its other slots stand in for a small part of a step.
 */
function totalOf(periods: readonly Period[], logged: ReadonlySet<string>) {
  const members = new Map<string, { active: number; measured: number; writes: number }>();
  const latencies = new Histogram();
  let slots = 0;
  for (const period of periods) {
    const counted = [...period].filter(([name]) => logged.has(name));
    if (!isFromMajority(counted.map(([, evidence]) => evidence))) continue;
    let longest = 0;
    for (const [name, { own, available }] of counted) {
      const member = members.get(name) ?? { active: 0, measured: 0, writes: 0 };
      const active = Math.max(own?.slots ?? 0, available);
      member.active += active;
      member.measured += own?.slots ?? 0;
      member.writes += countOf(own?.latencies ?? []);
      members.set(name, member);
      latencies.add(own?.latencies ?? []);
      longest = Math.max(longest, active);
    }
    slots += longest;
  }
  const running = [...members.values()].filter(({ active }) => active > 0);
  if (slots === 0 || running.some(({ active, measured }) => 2 * measured <= active))
    return undefined;
  const total = sum(running, ({ writes, active, measured }) => (writes * active) / measured);
  return { rate: total / (slots * SLOT_SECONDS), latencies };
}

/** If most members are missing, they may be running on the other side of a partition. */
function isFromMajority(members: readonly Evidence[]): boolean {
  return 2 * members.filter(({ own }) => own !== undefined).length >= members.length;
}

function sum<T>(items: readonly T[], valueOf: (item: T) => number): number {
  return items.reduce((total, item) => total + valueOf(item), 0);
}

function round(value: number | null | undefined): number | null {
  return value === undefined || value === null ? null : Math.round(value * 1_000) / 1_000;
}
