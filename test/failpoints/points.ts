/** Selects the failpoints to test. The default is a few per operation, because each needs a restart of a member. */
import type { Failpoint } from '@microcluster/nest/testing-seam';

const isComplete = process.env['ALL_FAILPOINTS'] === '1';

/** Returns all failpoints of an operation with `ALL_FAILPOINTS=1`, and otherwise the representative ones. */
export function pointsOf<Point extends Failpoint>(
  all: readonly Point[],
  ...representative: readonly Point[]
): readonly Point[] {
  return isComplete ? all : representative;
}
