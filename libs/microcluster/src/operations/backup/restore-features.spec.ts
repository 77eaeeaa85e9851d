import { expect, it } from 'vitest';
import { planFeatures } from './restore-features.js';

const feature = (version, tables, restore = 'replace') => ({
  name: 'a',
  version,
  tables,
  restore,
  excludeFromBackup: [],
});

it("neither drops a kept feature's tables nor creates those of its other versions", () => {
  expect(planFeatures([feature(2, ['new'], 'keep')], [feature(1, ['old'])])).toEqual({
    keptTables: ['new', 'old'],
    dropped: [],
    restored: [],
  });
});

it("replaces the cluster's other features with the backup's", () => {
  const [dropped, restored] = [[feature(2, ['t'])], [feature(1, ['t'])]];
  expect(planFeatures(dropped, restored)).toEqual({ keptTables: [], dropped, restored });
});
