import { expect, it } from 'vitest';
import { machine } from '../doctor/facts.fixture.js';
import { GRACE_MS } from '../doctor/report-builder.js';
import { RecentReports } from './recent-reports.js';

const late = machine(2, { kind: 'no-report', version: '', isLate: true });

it('replaces a late report only for a while, and only while nothing else changes', () => {
  const reports = new RecentReports();
  reports.fillIn([machine(2)], 0);
  expect(reports.fillIn([late], GRACE_MS)).toEqual([machine(2)]);
  expect(reports.fillIn([late], GRACE_MS + 1)).toEqual([late]);

  reports.fillIn([machine(2)], 2 * GRACE_MS);
  expect(reports.fillIn([late, machine(3)], 2 * GRACE_MS)[0]).toBe(late);
});
