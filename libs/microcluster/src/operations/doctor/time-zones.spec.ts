import { afterEach, expect, it, vi } from 'vitest';
import { diagnose } from './diagnose.js';
import { healthy, machine, NOW, report, reported } from './facts.fixture.js';
import type { Finding } from './finding.js';
import { localTimeZone } from './time-zones.js';

const YEAR = NOW.getUTCFullYear();

afterEach(() => void vi.unstubAllEnvs());

/** @param zones undefined for a member that reports none */
function findingsFor(zones: (string | undefined)[], years: number[] = []): Finding[] {
  const members = zones.map((zone, at) => {
    vi.stubEnv('TZ', zone);
    const changes = zone === undefined ? {} : { time_zone: localTimeZone(years[at] ?? YEAR) };
    return machine(at + 1, reported(report(at + 1, changes)));
  });
  return diagnose(healthy({ members }));
}

it('reports zones that differ only in summer', () => {
  expect(findingsFor(['UTC', 'Europe/London', 'Etc/UTC'])).toMatchObject([
    {
      severity: 'warning',
      problem: expect.stringContaining(
        'c1, c3 in UTC (UTC+00:00); c2 in Europe/London (UTC+00:00, UTC+01:00 from 2026-03-29, UTC+00:00 from 2026-10-25)',
      ),
      repair: expect.stringContaining('TZ'),
    },
  ]);
});

it('accepts zones with the same offsets, and a member that reports none', () => {
  expect(findingsFor(['Europe/Berlin', 'Europe/Paris', undefined])).toEqual([]);
});

it('ignores the zone of a witness', () => {
  const members = ['UTC', 'UTC', 'Asia/Tokyo'].map((zone, at) => {
    vi.stubEnv('TZ', zone);
    const placement = { voters: 3, witness: at === 2, failure_domain: '0' };
    return machine(at + 1, reported(report(at + 1, { time_zone: localTimeZone(YEAR), placement })));
  });
  expect(diagnose(healthy({ members })).filter(({ check }) => check === 'time-zones')).toEqual([]);
});

it('does not compare the offsets of different years', () => {
  expect(findingsFor(Array(3).fill('Europe/Berlin'), [YEAR - 1])).toEqual([]);
});
