import { describe, expect, it } from 'vitest';
import { percentile } from './percentile.js';
import { reportText } from './print.js';
import { isClean, type RunReport } from './report.js';

const REPORT: RunReport = {
  seed: 7,
  members: 3,
  network: 'loopback',
  machine: { processors: '2 x a processor', memoryGiB: 4, node: 'v20.0.0', load: [0.5, 2, 1] },
  durationMs: 61_000,
  workloads: [
    { name: 'set', counts: { ok: 9, failed: 1, unknown: 2 }, violations: [], undecided: [] },
    {
      name: 'locks',
      counts: { ok: 5, failed: 0, unknown: 1 },
      violations: [],
      undecided: [],
      figures: { holders: 6, takeovers: 2 },
    },
  ],
  injected: [
    {
      faults: ['kill', 'delay'],
      durationMs: 1,
      pauseMs: 1,
      seed: 1,
      at: 0,
      inEffect: { began: 0, ended: 1 },
      skipped: ['delay: not possible here'],
      recoveryMs: 1500,
      elections: 1,
    },
  ],
  unavailabilityMs: [1000, 3000, 2000],
  cutOffMs: [],
  writeGaps: [
    { at: 100, durationMs: 20 },
    { at: 500, durationMs: 4_000 },
  ],
};

describe('a report', () => {
  it('shows the seed and the results', () => {
    const text = reportText(REPORT);
    expect(text).toContain('seed 7, 3 members');
    expect(text).toContain('2 x a processor, 4 GiB, Node v20.0.0, load 0.5 to 2.0, median 1.0');
    expect(text).toContain('set: 9 ok, 1 failed, 2 unknown\n');
    expect(text).toContain('locks: 5 ok, 0 failed, 1 unknown; 6 holders, 2 takeovers\n');
    expect(text).toContain('faults: kill 1\n');
    expect(text).toContain('p50 2.0 s, p99 3.0 s, longest 3.0 s (3 times)');
    expect(text).toContain(
      '\n\nno acknowledged write for 4.0 s from 0.5 s (kill and delay, 0.0 s)',
    );
    expect(text).toContain('cut off: not measured');
    expect(text).toContain('no violations');
    expect(isClean(REPORT)).toBe(true);
  });

  it('shows violations with their evidence, and is not clean', () => {
    const workloads = [
      {
        name: 'bank',
        counts: { ok: 1, failed: 0, unknown: 0 },
        violations: [{ what: 'the bank holds 1', evidence: ['client 3'] }],
        undecided: [],
      },
    ];
    const bad = { ...REPORT, workloads };
    expect(reportText(bad)).toContain('violation (bank): the bank holds 1\n    client 3');
    expect(isClean(bad)).toBe(false);
    expect(isClean({ ...REPORT, failure: 'no leader' })).toBe(false);
  });

  it('shows five examples of each violation, and counts the others', () => {
    const violations = [...'aaaaaaab'].map((what) => ({ what, evidence: ['example'] }));
    const counts = { ok: 8, failed: 0, unknown: 0 };
    const text = reportText({
      ...REPORT,
      workloads: [{ name: 'local', counts, violations, undecided: [] }],
    });
    expect(text.match(/example/g)).toHaveLength(6);
    expect(text).toContain('violation (local): a (2 more)\nviolation (local): b');
  });

  it.each([
    [0.5, 5],
    [0.99, 10],
    [0, 1],
  ])('computes percentile %d of 1 to 10 as %d', (share, value) => {
    expect(percentile([10, 9, 8, 7, 6, 5, 4, 3, 2, 1], share)).toBe(value);
  });
});
