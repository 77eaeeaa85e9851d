/** One member's measurements. Only that member adds to its log, and the other members keep copies. */
import { z } from 'zod';
import { Histogram, type Latencies } from './latencies.js';

/** Time is counted in slots of this length, on the timeline of the log's member. */
export const SLOT_MS = 5_000;
export const SLOTS_PER_MINUTE = 12;
export const SLOTS_PER_HOUR = 60 * SLOTS_PER_MINUTE;
export const SLOTS_PER_DAY = 24 * SLOTS_PER_HOUR;

/** What a member has measured in one slot, or in one minute. */
export interface Sample {
  /** The number of slots in which it counted its writes. */
  readonly slots: number;
  readonly latencies: Latencies;
  /** How often it probed `members`, which includes itself. */
  readonly probes: number;
  readonly members: readonly string[];
  /** The members that were unavailable, each with its number of failed probes. */
  readonly failures: readonly (readonly [name: string, count: number])[];
}

const count = z.int().nonnegative();
const samplesSchema = z.array(
  z.tuple([
    z.int(),
    count,
    z.array(count).readonly(),
    count,
    count,
    z.array(z.tuple([z.string(), count]).readonly()).readonly(),
  ]),
);

/** A part of a log, in a response or a file. A sample is `[slot, slots, latencies, probes, list, failures]`. */
export const excerptSchema = z.object({
  name: z.string(),
  /** The sender's timeline minus the timeline of the log's member. */
  offset_ms: z.number(),
  /** The distinct values of `members`, to which samples refer by index. */
  lists: z.array(z.array(z.string()).readonly()),
  slots: samplesSchema,
  minutes: samplesSchema,
});
export type Excerpt = z.output<typeof excerptSchema>;

export class SampleLog {
  /** The samples of the last one to two hours, by slot. */
  readonly slots = new Map<number, Sample>();
  /** The samples of the last day, by the first slot of their minute. */
  readonly minutes = new Map<number, Sample>();
  /** The local timeline minus the timeline of the log's member. */
  offsetMs = 0;
  /** The newest slot, or 0 if the log has had no samples. */
  last = 0;
  /** The latest list of members. Samples share it, because it rarely changes. */
  private members: readonly string[] = [];

  constructor(readonly name: string) {}

  /** Add this to one of the log's slots to get the local slot. */
  get shift(): number {
    return Math.round(this.offsetMs / SLOT_MS);
  }

  /** Adds a slot that the log's member has just measured. */
  append(slot: number, sample: Sample): void {
    this.slots.set(slot, { ...sample, members: this.shared(sample.members) });
    this.last = slot;
    const start = slot - (slot % SLOTS_PER_MINUTE);
    const earlier = this.minutes.get(start);
    const parts = earlier === undefined ? [sample] : [earlier, sample];
    this.minutes.set(start, {
      slots: (earlier?.slots ?? 0) + sample.slots,
      latencies: new Histogram()
        .add(earlier?.latencies ?? [])
        .add(sample.latencies)
        .take(),
      probes: (earlier?.probes ?? 0) + sample.probes,
      members: this.shared([...new Set(parts.flatMap(({ members }) => members))]),
      failures: sumByName(parts.flatMap(({ failures }) => failures)),
    });
  }

  /** The samples that cover any slot from `first` to `last`. */
  excerpt(first: number, last = Infinity): Excerpt {
    const lists = new Map<readonly string[], number>();
    const encode = (samples: Map<number, Sample>, length: number) => {
      const encoded: Excerpt['slots'] = [];
      for (const slot of this.slotsFrom(first, samples, length)) {
        const sample = samples.get(slot);
        if (sample === undefined || slot + length <= first || slot > last) continue;
        const { slots, latencies, probes, members, failures } = sample;
        const list = lists.get(members) ?? lists.size;
        lists.set(members, list);
        encoded.push([slot, slots, latencies, probes, list, failures]);
      }
      return encoded;
    };
    const slots = encode(this.slots, 1);
    const minutes = encode(this.minutes, SLOTS_PER_MINUTE);
    return { name: this.name, offset_ms: this.offsetMs, lists: [...lists.keys()], slots, minutes };
  }

  /** Adds the samples of another copy. Idempotent. @returns the slots of the samples that were new */
  merge(excerpt: Excerpt): number[] {
    const lists = excerpt.lists.map((list) => this.shared(list));
    const added: number[] = [];
    for (const tier of ['slots', 'minutes'] as const) {
      for (const [slot, slots, latencies, probes, list, failures] of excerpt[tier]) {
        // Keep the copy that has more slots, because a minute grows until it is complete.
        if (slots <= (this[tier].get(slot)?.slots ?? 0)) continue;
        this[tier].set(slot, { slots, latencies, probes, members: lists[list] ?? [], failures });
        this.last = Math.max(this.last, slot);
        added.push(slot);
      }
    }
    return added;
  }

  /** Drops the samples that are too old at the local slot `now`, or that are far in the future. */
  prune(now: number): void {
    const oldest = {
      slots: (hourOf(now) - 1) * SLOTS_PER_HOUR,
      minutes: now - SLOTS_PER_DAY - SLOTS_PER_MINUTE,
    };
    for (const tier of ['slots', 'minutes'] as const) {
      for (const slot of this[tier].keys()) {
        const local = slot + this.shift;
        if (local < oldest[tier] || local > now + SLOTS_PER_MINUTE) this[tier].delete(slot);
      }
    }
    this.last = Math.max(0, ...this.slots.keys(), ...this.minutes.keys());
  }

  /** Most requests are for the last few slots, and need not visit the whole day. */
  private slotsFrom(first: number, samples: Map<number, Sample>, length: number): Iterable<number> {
    const start = Math.floor(first / length) * length;
    const count = Math.floor((this.last - start) / length) + 1;
    if (count >= samples.size) return samples.keys();
    return Array.from({ length: count }, (_, at) => start + at * length);
  }

  private shared(members: readonly string[]): readonly string[] {
    if (members.join() !== this.members.join()) this.members = members;
    return this.members;
  }
}

export function slotAt(timeMs: number): number {
  return Math.floor(timeMs / SLOT_MS);
}

export function hourOf(slot: number): number {
  return Math.floor(slot / SLOTS_PER_HOUR);
}

function sumByName(failures: Sample['failures']): Sample['failures'] {
  const sums = new Map<string, number>();
  for (const [name, failed] of failures) sums.set(name, (sums.get(name) ?? 0) + failed);
  return [...sums];
}
