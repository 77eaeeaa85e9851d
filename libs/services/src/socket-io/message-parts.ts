/** Splits a message into parts that fit into bus messages, and joins them again. */
const PART_BYTES = 1024 * 1024;
/** The bus queues 64 MiB for each member. This leaves room for other messages. */
const MAX_MESSAGE_BYTES = 48 * 1024 * 1024;

export interface Part {
  readonly index: number;
  readonly count: number;
  readonly bytes: Buffer;
}

/** @throws RangeError if the message is too large */
export function split(bytes: Buffer): Part[] {
  if (bytes.length > MAX_MESSAGE_BYTES) {
    throw new RangeError(
      `It has ${bytes.length} bytes, but the limit is ${MAX_MESSAGE_BYTES}. Send or fetch less at once`,
    );
  }
  const count = Math.ceil(bytes.length / PART_BYTES);
  return Array.from({ length: count }, (_, index) => ({
    index,
    count,
    bytes: bytes.subarray(index * PART_BYTES, (index + 1) * PART_BYTES),
  }));
}

/** Holds at most one incomplete message for each sender, because a sender emits all parts in one turn. */
export class PartJoiner {
  private readonly incomplete = new Map<string, Buffer[]>();

  /** @returns the message, if this part completes it */
  add(from: string, { index, count, bytes }: Part): Buffer | undefined {
    const parts = index === 0 ? [] : this.incomplete.get(from);
    this.discard(from);
    if (parts?.length !== index) return undefined;
    if (parts.push(bytes) === count) return Buffer.concat(parts);
    this.incomplete.set(from, parts);
    return undefined;
  }

  /** Call this after a gap, because the next part may belong to another message. */
  discard(from: string): void {
    this.incomplete.delete(from);
  }
}
