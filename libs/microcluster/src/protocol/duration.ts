/** Durations, which are integer nanoseconds on the wire (protocol.md, "Data types"). */

/** Whether `value` fits the protocol's signed 64-bit duration. */
export function isDuration(value: bigint): boolean {
  return BigInt.asIntN(64, value) === value;
}

/** Converts milliseconds to a duration, rounded to whole nanoseconds. */
export function durationFromMilliseconds(milliseconds: number): bigint {
  return BigInt(Math.round(milliseconds * 1_000_000));
}

/** Converts a duration to milliseconds. Above about 100 days, the result loses nanosecond precision. */
export function millisecondsOf(nanoseconds: bigint): number {
  return Number(nanoseconds) / 1_000_000;
}
