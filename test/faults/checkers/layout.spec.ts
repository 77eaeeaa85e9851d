import { describe, expect, it } from 'vitest';
import { checkLayout, type LayoutHistory, type Probe } from './layout.js';

const probe = (awaited: Probe['awaited'], ms: number, more?: Partial<Probe>): Probe => ({
  awaited,
  member: 'c1',
  faults: ['crash-minority'],
  began: 1_000,
  ended: 1_000 + ms,
  ...more,
});

const VALID: LayoutHistory = {
  probes: [probe('write', 20_000), probe('serving leader', 6_000)],
  required: ['crash-minority'],
  witnessExecutions: [],
};

describe('the checker of a layout', () => {
  it('accepts waits within the limits, and reports the longest', () => {
    expect(checkLayout(VALID)).toMatchObject({
      violations: [],
      figures: { 'ms at most for a write': 20_000, 'ms at most for a serving leader': 6_000 },
    });
  });

  it.each<[string, Partial<LayoutHistory>]>([
    ['no write in time', { probes: [probe('write', 30_001)] }],
    ['no write in time', { probes: [probe('write', 10, { failure: '503 NO_LEADER' })] }],
    ['did not transfer', { probes: [...VALID.probes, probe('serving leader', 15_001)] }],
    ['was skipped', { required: ['crash-minority', 'partition-minority'] }],
    ['was skipped', { probes: [probe('serving leader', 10)] }],
    [
      "ran the application's work",
      { witnessExecutions: [{ kind: 'job-started', job: 1, attempt: 1, member: 'c3' }] },
    ],
  ])('reports a violation: %s (%#)', (what, change) => {
    const { violations } = checkLayout({ ...VALID, ...change });
    expect(violations.map((it) => it.what)).toEqual([expect.stringContaining(what)]);
  });
});
