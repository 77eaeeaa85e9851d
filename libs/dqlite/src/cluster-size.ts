/** The rules that depend on the number of members. DESIGN.md lists their uses. */

/** Up to this size, it costs little if every member contacts every other. That work grows with the square of the size. */
const SMALL_CLUSTER = 7;
/** Up to this size, it costs little if every member attempts the same write. */
const FREE_CONTENDERS = 3;
const PERMANENT_COLLECTORS = 2;
/** Our tests lower both thresholds with this variable, which daemons and database processes inherit. */
const TEST_THRESHOLD = Number(process.env['MICROCLUSTER_TEST_SIZE_THRESHOLD']) || Infinity;

export function isSmallCluster(members: number): boolean {
  return members <= Math.min(SMALL_CLUSTER, TEST_THRESHOLD);
}

/** By how many members the cluster is too large for all of them to attempt the same write at once. */
export function excessContenders(members: number): number {
  return Math.max(0, members - Math.min(FREE_CONTENDERS, TEST_THRESHOLD));
}

/** A timeout or an interval that grows with the cluster. */
export function scaledMs(minMs: number, perMemberMs: number, members: number): number {
  return Math.max(minMs, perMemberMs * members);
}

/**
 * Whether a member runs a periodic task that contacts all others. In a small cluster, all members do. In a larger one,
 * the first members by name do, once they are ready. Each further one takes over if no collector contacts it.
 */
export function isCollector(member: {
  /** Its index among all `members`, ordered by name. It waits one interval for each member before it. */
  readonly position: number;
  readonly members: number;
  readonly isReady: boolean;
  /** For how many intervals no collector has contacted it. */
  readonly silentIntervals: number;
}): boolean {
  const { position, members, isReady, silentIntervals } = member;
  if (isSmallCluster(members)) return true;
  return isReady && (position < PERMANENT_COLLECTORS || silentIntervals > position);
}
