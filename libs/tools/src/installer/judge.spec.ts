import { describe, expect, it } from 'vitest';
import { Judge, type JudgedPhase, type Verdict } from './judge.js';
import type { Observation } from './service.js';

/** A release with 10 s to pass its probe, and 5 s to stay up. */
function release(phase: JudgedPhase = 'starting') {
  const judge = new Judge(phase, { readyMs: 10_000, stableMs: 5_000 });
  let now = 0;
  /** Observes once a second, until there is a verdict. @param failing the names of the failed checks */
  function runs(seconds: number, failing: string[] = [], service: Partial<Observation> = {}) {
    const failed = failing.map((name) => ({ name, reason: '' }));
    const observation = { isActive: true, invocation: 'first', exits: 0, ...service };
    let verdict: Verdict = 'undecided';
    for (let second = 0; second < seconds && verdict === 'undecided'; second++)
      verdict = judge.advance((now += 1_000), observation, judge.needsProbe ? failed : undefined);
    return verdict === 'undecided' ? judge.phase : verdict;
  }
  return runs;
}

describe('Judge', () => {
  it('accepts a release that passes its probe before and after the observation', () => {
    const runs = release();
    expect([runs(3, ['database']), runs(6), runs(1)]).toEqual([
      'starting',
      'observing',
      'installed',
    ]);
  });

  it('uses the rest of the deadline if the probe fails after the observation', () => {
    const runs = release();
    runs(7, ['database']);
    runs(6);
    expect([runs(4, ['disk']), runs(1, ['disk'])]).toEqual(['observing', 'timed-out']);
  });

  it.each([
    [['members'], 'starting'],
    [['members', 'replication'], 'starting'],
    [['members', 'upgrade'], 'timed-out'],
    [['replication'], 'timed-out'],
  ])('after a minute in which %j fail, the release is %s', (failing, expected) => {
    expect(release()(60, failing)).toBe(expected);
  });

  it("observes again after an operator's restart, but not after an exit", () => {
    const runs = release();
    runs(5);
    expect(runs(7, [], { invocation: 'second' })).toBe('observing');
    expect(runs(1, [], { invocation: 'third', exits: 1 })).toBe('exited');
  });

  it('rejects an installed release only after three exits without a stable period', () => {
    const runs = release('installed');
    const exit = { isActive: false, exits: 1 };
    expect(runs(2, [], exit)).toBe('installed');
    runs(5);
    expect(runs(2, [], exit)).toBe('installed');
    runs(4);
    expect(runs(1, [], exit)).toBe('exited');
  });
});
