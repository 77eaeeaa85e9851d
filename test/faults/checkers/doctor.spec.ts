import { describe, expect, it } from 'vitest';
import type { Diagnosis, Examination, Finding } from '../history/doctor.js';
import { checkDoctor, type DoctorHistory } from './doctor.js';

const finding = (more?: Partial<Finding>): Finding => ({
  severity: 'warning',
  check: 'address',
  member: 'c2',
  problem: 'c1 cannot reach c2: timeout',
  repair: 'Check the network',
  ...more,
});
const on = (observer: string, ...findings: Finding[]): Diagnosis => ({
  observer,
  source: 'command',
  findings,
});

const OLD = finding({ check: 'disk', problem: 'c2 repaired its database 0 h ago: a checksum' });
const KILL = { victim: 'c3', promisedBy: ['c1'], waitedMs: 4_000 };
const EXAMINATION: Examination = {
  faults: ['partition-leader-follower'],
  at: 40_000,
  before: [on('c1', OLD), on('c3', OLD)],
  during: [on('c1', OLD, finding()), on('c3', OLD, finding())],
  failedWriters: [{ member: 'c2', failure: '503 NO_LEADER' }],
  reached: [{ member: 'c2', by: ['c3'], notBy: ['c1'] }],
  kill: KILL,
};
const VALID: DoctorHistory = {
  examinations: [EXAMINATION],
  recoveries: [{ faults: ['crash'], at: 50_000, after: [on('c1', OLD)] }],
  requiresEveryCheck: true,
};

type Change = Partial<DoctorHistory>;
const examined = (change: Partial<Examination>): Change => ({
  examinations: [EXAMINATION, { ...EXAMINATION, ...change }],
});
const during = (diagnosis: Diagnosis): Change =>
  examined({ during: [on('c1', finding()), diagnosis] });
const finds = (more: Partial<Finding>): Change => during(on('c3', finding(more)));
const healed = (diagnosis: Diagnosis): Change => ({
  recoveries: [{ faults: ['crash'], at: 0, after: [on('c1'), diagnosis] }],
});

describe('the checker of the doctor', () => {
  it('counts the cases of each check', () => {
    const idle = { faults: ['distance'], at: 0, before: [], during: [], failedWriters: [] };
    const examinations = [
      EXAMINATION,
      { ...idle, reached: [{ member: 'c2', by: ['c1'], notBy: [] }] },
    ];
    expect(checkDoctor({ ...VALID, examinations })).toEqual({
      violations: [],
      undecided: [],
      figures: {
        'faults with a member that cannot write': 1,
        'faults with a partly reachable member': 1,
        'voters killed': 1,
        recoveries: 1,
      },
    });
  });

  it('lists the checks without a case as undecided in a short run', () => {
    const verdict = checkDoctor({ ...VALID, recoveries: [], requiresEveryCheck: false });
    expect(verdict).toMatchObject({ violations: [], undecided: ['recoveries'] });
  });

  it.each<[string, Change]>([
    ['no finding while all members write', examined({ failedWriters: [], during: [on('c1')] })],
    ['an earlier warning that has become critical', finds({ ...OLD, severity: 'critical' })],
    ['a critical finding about a clock', finds({ check: 'clocks', severity: 'critical' })],
    ['a daemon that is down', during({ ...on('c3'), source: 'overview', failure: 'refused' })],
    [
      'the removal of a member that none reaches',
      finds({ repair: 'On c2, run: cluster remove c4' }),
    ],
    [
      'a placeholder for such a member',
      finds({ member: 'c4', repair: 'Run: cluster remove NAME' }),
    ],
    [
      'a name in a path',
      finds({ member: '', problem: 'c4 is down', repair: '--state-dir /x/c2 cluster remove NAME' }),
    ],
  ])('accepts %s', (_, change) => {
    expect(checkDoctor({ ...VALID, ...change }).violations).toEqual([]);
  });

  it.each<[string, Change]>([
    ['found nothing new', during(on('c3'))],
    ['found nothing new', during({ ...on('c1'), source: 'overview' })],
    ['found nothing new', finds({ ...OLD, problem: 'c2 repaired its database 1 h ago: a gap' })],
    ['found nothing new', finds({ severity: 'info' })],
    ['found nothing new', finds({ check: 'clocks' })],
    ['gave no diagnosis', during({ ...on('c3'), failure: 'timed out' })],
    ['advised removing', finds({ repair: 'If it is lost: microctl cluster remove c2 --force' })],
    ['advised removing', finds({ member: '', repair: 'Start c2, or run: cluster remove NAME' })],
    ['advised removing', finds({ repair: 'Start it, or remove it' })],
    ['did not resume', examined({ kill: { ...KILL, failure: '503 NO_LEADER' } })],
    ['did not resume', examined({ kill: { ...KILL, waitedMs: 30_001 } })],
    ['remained', healed(on('c2', finding({ severity: 'critical' })))],
    ['remained', healed({ ...on('c2'), failure: 'timed out' })],
    ['did not exercise', { examinations: [] }],
    ['did not exercise', { examinations: [{ ...EXAMINATION, failedWriters: [] }] }],
  ])('reports a violation: %s (%#)', (what, change) => {
    const { violations } = checkDoctor({ ...VALID, ...change });
    expect(violations.map((it) => it.what)).toEqual([expect.stringContaining(what)]);
  });
});
