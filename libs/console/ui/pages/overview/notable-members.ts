/** Selects the members that the overview shows, so that a large cluster does not push its problems off the screen. Pure. */
import type { Overview, OverviewMember } from '@microcluster/nest/client';
import { describeMember } from './summary.js';

const MAX_TILES = 12;
const MAX_METERS = 7;

/** All members of a small cluster. In a large one, the healthy spares other than the serving member are left out. */
export function membersWithTiles(overview: Overview): readonly OverviewMember[] {
  if (overview.members.length <= MAX_TILES) return overview.members;
  return overview.members.filter(
    (member) =>
      member.role !== 'spare' ||
      member.name === overview.member ||
      describeMember(overview, member).tone !== 'good',
  );
}

/** All members of a small cluster. In a large one, those with the least available memory. */
export function membersWithMeters({ members }: Overview): readonly OverviewMember[] {
  if (members.length <= MAX_METERS) return members;
  const available = ({ memory }: OverviewMember): number => memory?.available ?? Number.MAX_VALUE;
  return members.toSorted((a, b) => available(a) - available(b)).slice(0, MAX_METERS);
}
