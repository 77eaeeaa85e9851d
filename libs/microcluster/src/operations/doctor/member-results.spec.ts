import { describe, expect, it } from 'vitest';
import { encodeValue, parseValue } from '../../protocol/parse-body.js';
import { summarize } from '../status/overview.js';
import { identifiedFindings, problemOf } from '../status/problems.js';
import { allowedFacts } from '../support/allowlist.js';
import { diagnose } from './diagnose.js';
import { healthy, machine, report, reported, unreachable } from './facts.fixture.js';
import type { Facts } from './facts.js';
import { planRemovalFromFacts } from './removal-facts.js';
import type { MemberReport } from './report.js';
import { surveySchema } from './survey.js';

const summary = {
  version: '1.0.0',
  database_open: true,
  database_status: '',
  node_responds: true,
  leader: '',
};
const up = (number: number, changes: Partial<MemberReport> = {}) => ({
  ...machine(number, reported(report(number, changes))),
  summary,
});
const late = (number: number) => ({
  ...machine(number, { kind: 'no-report', version: '1.0.0', isLate: true }),
  summary,
});
const cluster = (...members: Facts['members']) => healthy({ members, lastNodes: report(1).nodes });
const lag = {
  address: report(3).address,
  role: 'voter',
  lag_ms: 90_000,
  missing_bytes: 3 * 2 ** 20,
  loading_snapshot: false,
};
const failing = (...names: string[]) => ({
  failed_checks: names.map((name) => ({ name, reason: 'secret', custom: name === 'proxy' })),
});
const found = (facts: Facts) =>
  diagnose(facts).map(({ severity, check, member }) => `${severity} ${check} ${member}`.trim());

describe('a voter that responds', () => {
  const behind = cluster(up(1, { lagging: [lag] }), up(2), up(3));

  it.each([
    ['is behind', behind, ['warning replication c3', 'warning quorum']],
    ['delivers no report', cluster(up(1), up(2), late(3)), ['warning daemon c3', 'warning quorum']],
    [
      'cannot reach another',
      cluster(up(1), up(2), up(3, { broken_links: ['c2'] })),
      ['warning address'],
    ],
  ])('does not count if it %s', (_, facts, findings) => {
    expect(summarize(facts, {}).quorum).toMatchObject({ has_quorum: true, tolerated: 0 });
    expect(found(facts)).toEqual(findings);
    expect(JSON.stringify(diagnose(facts))).not.toMatch(/remove|start/i);
  });

  it('shows the progress of its snapshot', () => {
    const facts = cluster(up(1, { lagging: [{ ...lag, loading_snapshot: true }] }), up(2), up(3));
    expect(summarize(facts, {}).members[2]).toMatchObject({
      condition: 'behind',
      detail: 'It is loading a snapshot, with 3.0 MiB left',
      lag: { missing_bytes: lag.missing_bytes },
    });
  });

  it('is named in the plan to remove another member if it is behind', () => {
    expect(planRemovalFromFacts(behind, 'c2').warnings[0]).toMatch(/^c3 does not store/);
  });
});

describe('a failing readiness check', () => {
  const proxy = failing('proxy');
  const own = {
    check: 'proxy',
    severity: 'warning',
    problem: 'Down',
    repair: 'Fix',
    scope: 'member',
  } as const;

  it.each<[string, Partial<MemberReport>, string]>([
    ['of the application', proxy, 'warning readiness c2'],
    ['without a leader', failing('leader', 'query'), 'warning readiness c2'],
    ['whose checks have not finished', { leader: '', nodes: [] }, 'warning readiness c2'],
    ['with a known cause', { ...failing('disk'), disk_full: true }, 'critical disk c2'],
    ['with a doctor check of its name', { ...proxy, findings: [own] }, 'warning proxy c2'],
  ])('%s is one finding', (_, changes, finding) => {
    expect(found(cluster(up(1), up(2, changes), up(3)))).toEqual([finding]);
  });

  it('is critical if only a witness is ready', () => {
    const witness = up(3, { placement: { voters: 3, witness: true, failure_domain: '0' } });
    expect(found(cluster(up(1, proxy), up(2, proxy), witness))).toEqual([
      'critical readiness c1',
      'critical readiness c2',
    ]);
  });

  it("shows the application's reason only to a caller that may read data", () => {
    const facts = cluster(up(1), up(2, proxy), up(3));
    const problems = (mayRead: boolean) =>
      identifiedFindings(facts).map((it) => problemOf(it, '', mayRead));
    expect(JSON.stringify(problems(true))).toContain('secret');
    const restricted = [problems(false), summarize(facts, {}), diagnose(allowedFacts(facts))];
    expect(JSON.stringify(restricted)).not.toContain('secret');
  });
});

it('advises no removal while a member that may reach the silent one is late', () => {
  const [silent] = diagnose(cluster(up(1), machine(2, unreachable), late(3)));
  expect(silent).toMatchObject({ member: 'c2', repair: expect.not.stringContaining('remove') });
});

it('advises no removal of a member that has only missed the timeouts of an overview', () => {
  const facts = cluster(up(1), machine(2, unreachable), up(3));
  expect(JSON.stringify(diagnose(facts))).toContain('cluster remove');
  expect(JSON.stringify(diagnose({ ...facts, hasBriefTimeout: true }))).not.toContain('remove');
});

it('advises no removal of a member that a stale table lacks', () => {
  expect(found(healthy({ table: healthy().table?.slice(0, 2), isTableStale: true }))).toEqual([]);
});

it('sends the members of a survey to the command without loss', () => {
  const silent = {
    ...machine(3, unreachable),
    reachedBy: ['c2'],
    clock: { skewMs: -1.5, uncertaintyMs: 1 },
  };
  const facts = cluster(up(1, { lagging: [lag] }), late(2), silent);
  expect(
    parseValue(surveySchema, encodeValue(surveySchema, facts), 'survey').members,
  ).toMatchObject(facts.members);
});
