/** Converts the wall-clock times of a schedule to instants. A wall-clock time is an instant plus its offset. Pure. */

/** A zone's offset from UTC at an instant, in milliseconds. */
export type OffsetAt = (time: number) => number;
/** The first time that is later than `time`, or `Infinity` if there is none. */
export type NextTime = (time: number) => number;

interface Transition {
  /** The first instant with the offset `after`, or `Infinity` if the offset is constant. */
  readonly at: number;
  readonly before: number;
  readonly after: number;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
/** More than any zone's offset, and less than half of the time between two transitions. */
const SEARCH_MINUTES = 2 * 24 * 60;

export function inZone(nextWallTime: NextTime, offsetAt: OffsetAt): NextTime {
  return (time) => {
    const transition = transitionNear(time, offsetAt);
    const { at, before, after } = transition;
    const highestWallTime = time < at ? time + before : Math.max(time + after, at - 1 + before);
    return Math.min(
      firstInstant(nextWallTime(highestWallTime), offsetAt),
      nextRepetition(time, transition, nextWallTime),
    );
  };
}

/** When the clock first reaches or passes `wallTime`. For a skipped time, that is the end of the gap. */
function firstInstant(wallTime: number, offsetAt: OffsetAt): number {
  if (wallTime === Infinity) return Infinity;
  const { at, before, after } = transitionNear(wallTime, offsetAt);
  return wallTime - before < at ? wallTime - before : Math.max(at, wallTime - after);
}

/** As in Nest, a repeated hour runs again only if the schedule continues in the hour after it. */
function nextRepetition(
  time: number,
  { at, before, after }: Transition,
  nextWallTime: NextTime,
): number {
  if (after >= before) return Infinity;
  const wallTime = nextWallTime(Math.max(time, at - 1) + after);
  if (wallTime >= at + before) return Infinity;
  const hourLater = nextWallTime(at - 1 + after) + HOUR_MS;
  return nextWallTime(hourLater - 1) === hourLater ? wallTime - after : Infinity;
}

function transitionNear(time: number, offsetAt: OffsetAt): Transition {
  const minute = Math.floor(time / MINUTE_MS);
  let [low, high] = [minute - SEARCH_MINUTES, minute + SEARCH_MINUTES];
  const [before, after] = [offsetAt(low * MINUTE_MS), offsetAt(high * MINUTE_MS)];
  if (before === after) return { at: Infinity, before, after };
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (offsetAt(middle * MINUTE_MS) === before) low = middle;
    else high = middle;
  }
  return { at: high * MINUTE_MS, before, after };
}
