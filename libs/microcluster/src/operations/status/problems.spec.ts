import { describe, expect, it } from 'vitest';
import { healthy, machine, NOW, report, reported, unreachable } from '../doctor/facts.fixture.js';
import type { Facts, MemberResponse } from '../doctor/facts.js';
import { CHECK_FAILED, type MemberReport, type ReportedFinding } from '../doctor/report.js';
import {
  identifiedFindings,
  problemOf,
  startsKnownToOthers,
  updateStarts,
  type ProblemStarts,
} from './problems.js';

const MIB = 2 ** 20;
const at = (seconds: number) => new Date(NOW.getTime() + seconds * 1_000);
const withThird = (response: MemberResponse, seconds = 0) =>
  healthy({ now: at(seconds), members: [machine(1), machine(2), machine(3, response)] });
const third = (changes: Partial<MemberReport>) => reported(report(3, changes));
const library = (changes: Partial<ReportedFinding>) =>
  third({
    findings: [
      {
        check: 'mail',
        severity: 'warning',
        scope: 'member',
        problem: '',
        repair: 'Retry',
        ...changes,
      },
    ],
  });
const ids = (response: MemberResponse) =>
  identifiedFindings(withThird(response)).map(({ id }) => id);

describe('the ID of a problem', () => {
  it.each<[string, MemberResponse, MemberResponse]>([
    ['the reason', unreachable, { kind: 'unreachable', reason: 'The request timed out' }],
    ['the severity', third({ disk_free: 900 * MIB }), third({ disk_free: 10 * MIB })],
    ['a number', reported(report(3), 3_100), reported(report(3), 12_000)],
    [
      'anything but the summary',
      library({ problem: 'One job failed', summary: 'Jobs failed' }),
      library({ problem: 'Two jobs failed', summary: 'Jobs failed' }),
    ],
  ])('stays the same when %s changes', (_, before, after) => {
    expect(ids(before)).not.toEqual([]);
    expect(ids(after)).toEqual(ids(before));
  });

  it('differs between problems of one check and member', () => {
    const both = ids(third({ trusted: report(3).trusted.slice(2) }));
    expect(new Set(both).size).toBe(2);
    expect(ids(third({ trusted: report(3).trusted.toSpliced(1, 1) }))).toEqual([both[1]]);
  });
});

describe('the start of a problem', () => {
  const FULL = third({ disk_free: MIB });
  const sinceOf = (check: string, ...history: Facts[]) => {
    let starts: ProblemStarts = {};
    for (const facts of history) starts = updateStarts(starts, identifiedFindings(facts), facts);
    return Object.values(starts).find((start) => start.check === check)?.since;
  };

  it('is kept while the problem cannot be checked', () => {
    const history = [withThird(FULL), withThird(unreachable, 1), withThird(FULL, 2)];
    expect(sinceOf('disk', ...history)).toBe(NOW.toISOString());
    const found = library({ problem: 'Jobs failed' });
    const failed = withThird(library({ summary: CHECK_FAILED }), 1);
    expect(sinceOf('mail', withThird(found), failed, withThird(found, 2))).toBe(NOW.toISOString());
  });

  it('is new if the problem returns after it was resolved', () => {
    const history = [withThird(FULL), withThird(third({}), 1), withThird(FULL, 2)];
    expect(sinceOf('disk', ...history)).toBe(at(2).toISOString());
  });

  it('is never in the future after the clock was set back', () => {
    expect(sinceOf('disk', withThird(FULL, 60), withThird(FULL, 1))).toBe(at(1).toISOString());
  });

  it('can be taken from a member that saw the problem earlier', () => {
    const [id = ''] = ids(FULL);
    const facts = withThird(third({ disk_free: MIB, problem_ages_ms: { [id]: 60_000 } }));
    const starts = startsKnownToOthers(identifiedFindings(facts), facts);
    expect(starts[id]?.since).toBe(at(-60).toISOString());
  });
});

describe('the text of a problem', () => {
  const shown = (response: MemberResponse, mayReadData: boolean) =>
    identifiedFindings(withThird(response)).map((finding) => problemOf(finding, '', mayReadData));
  const secret = { problem: 'No mail for the account 4711', repair: 'Delete the account 4711' };

  it("withholds a library's text from a caller that may not read data", () => {
    expect(shown(library(secret), true)).toMatchObject([secret]);
    expect(JSON.stringify(shown(library(secret), false))).not.toContain('account');
    expect(shown(library({ problem: secret.problem, summary: 'Mail fails' }), false)).toMatchObject(
      [{ problem: 'Mail fails', repair: 'Retry' }],
    );
  });

  it('does not advise to remove a member that another member reaches', () => {
    const members = [machine(1), machine(2), { ...machine(3, unreachable), reachedBy: ['c2'] }];
    expect(identifiedFindings(healthy({ members }))).toMatchObject([
      {
        problem: 'c1 cannot reach c3 at 10.0.0.3:8443: nothing listens there',
        repair: expect.stringMatching(/^Check the network.* c2 can reach it$/),
      },
    ]);
  });

  it('offers a repair by its ID and scope, without its content', () => {
    const [problem] = shown(third({ trusted: report(3).trusted.slice(1) }), false);
    expect(problem?.fix).toEqual({
      id: expect.stringMatching(/^[\da-f]{16}$/),
      description: 'add c1 to the trust store of 10.0.0.3:8443',
      scope: 'members',
    });
  });
});
