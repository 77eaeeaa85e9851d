import { expect, it } from 'vitest';
import { planFeatures } from './restore-features.js';

const feature = (version, tables, restore = 'replace') => ({
  name: 'a',
  version,
  tables,
  restore,
  excludeFromBackup: [],
});
const plan = (facts) =>
  planFeatures(
    { local: new Map(), inCluster: [], inBackup: [], releases: [], ...facts },
    'The backup',
  );

it("neither drops a kept feature's tables nor creates those of its other versions", () => {
  expect(
    plan({ inCluster: [feature(2, ['new'], 'keep')], inBackup: [feature(1, ['old'])] }),
  ).toEqual({
    keptTables: ['new', 'old'],
    dropped: [],
    restored: [],
  });
});

it('rejects a restore that would leave another member with tables that this one cannot migrate', () => {
  const inCluster = [feature(2, ['t'])];
  const releases = [{ member: 'n2', feature: 'a', version: 2 }];
  expect(() => plan({ inCluster, releases, inBackup: [feature(1, ['t'])] })).toThrow(
    'restore it on n2',
  );
  expect(plan({ inCluster, releases, inBackup: inCluster }).restored).toEqual(inCluster);
  expect(plan({ inCluster }).dropped).toEqual(inCluster);
});
