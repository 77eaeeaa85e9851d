/** Compares the members' time zones, which determine the day that a `date` column stores for a `Date`. */
import { repairFor } from '../../errors/hints.js';
import { reportersOf } from './fact-queries.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import type { MemberReport } from './report.js';

const DAY_MS = 24 * 3_600_000;

/** Describes the zone by its offsets, because one zone has several names, and `TZ` can name a zone that is missing. */
export function localTimeZone(year: number): NonNullable<MemberReport['time_zone']> {
  const changes: string[] = [];
  let previous: number | undefined;
  for (let ms = Date.UTC(year, 0, 1, 12); ms < Date.UTC(year + 1, 0); ms += DAY_MS) {
    const day = new Date(ms);
    const minutes = -day.getTimezoneOffset();
    const since = previous === undefined ? '' : ` from ${day.toISOString().slice(0, 10)}`;
    if (minutes !== previous) changes.push(formatOffset(minutes) + since);
    previous = minutes;
  }
  const name = Intl.DateTimeFormat().resolvedOptions().timeZone as string | undefined;
  return { name: name ?? 'an unnamed zone', year, offsets: changes.join(', ') };
}

function formatOffset(minutes: number): string {
  const clock = new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16);
  return `UTC${minutes < 0 ? '-' : '+'}${clock}`;
}

/** The finding names no member as wrong, because only the operator knows the intended zone. */
export function checkTimeZones(facts: Facts): Finding[] {
  // The offsets of another year are not comparable. `checkClocks()` reports a wrong clock. A witness stores no dates.
  const members = reportersOf(facts).flatMap(({ name, report: { time_zone: zone, placement } }) =>
    zone?.year === facts.now.getUTCFullYear() && !placement.witness ? [{ name, zone }] : [],
  );
  const groups = Map.groupBy(members, ({ zone }) => zone.offsets);
  if (groups.size < 2) return [];
  const zones = [...groups].map(
    ([offsets, group]) =>
      `${group.map(({ name }) => name).join(', ')} in ${group[0]?.zone.name} (${offsets})`,
  );
  return [
    {
      severity: 'warning',
      check: 'time-zones',
      member: '',
      problem: `The members' time zones differ, so they can store different days for the same time: ${zones.join('; ')}`,
      repair: repairFor('TIME_ZONES_DIFFER'),
      console: null,
    },
  ];
}
