import { expect, it } from 'vitest';
import { identifiedFindings, problemOf } from '../status/problems.js';
import { allowedFacts } from '../support/allowlist.js';
import { releasesOf } from './describe-releases.js';
import { diagnose } from './diagnose.js';
import { healthy, machine, report, reported, row, unreachable } from './facts.fixture.js';

const CONTRACT = { version: 2, name: 'DropFlag', kind: 'contract' };

/** A member's report, in a cluster whose members have `versions` migrations. */
function member(number, versions, schema = {}, upgrade = {}) {
  const members = versions.map((version, index) => ({ name: `c${index + 1}`, version }));
  const schemas = [
    { feature: '', applied: 1, oldest_compatible: 1, members, pending: [], ...schema },
  ];
  const changes = {
    schema_external_version: versions[number - 1],
    upgrade: { schemas, ...upgrade },
  };
  return machine(number, reported(report(number, changes)));
}

it('makes no claim if no member has read the database', () => {
  expect(releasesOf(healthy())).toBeNull();
});

it('names only the first members of a release', () => {
  const numbers = Array.from({ length: 50 }, (_, at) => at + 1);
  const versions = numbers.map(() => 1);
  const first = member(1, versions);
  const members = numbers.map((number) => ({ ...first, name: `c${number}` }));
  expect(releasesOf(healthy({ members })).details[1].text).toBe(
    'c1, c2, c3, c4, c5 and 45 more (1.0.0, 1 migration)',
  );
});

it('uses the latest report if a contract runs between two reports', () => {
  const members = [
    member(1, [2, 2, 2], { pending: [CONTRACT] }, { contract_failure: 'earlier' }),
    member(2, [2, 2, 2], { applied: 2, oldest_compatible: 2 }),
  ];
  expect(releasesOf(healthy({ members }))).toMatchObject({
    state: 'current',
    rollback_possible: false,
  });
});

it('does not advise an upgrade to a release whose only member is down', () => {
  const facts = healthy({
    table: [row(1), row(2), row(3, { schema_external_version: 2 })],
    members: [member(1, [1, 1, 2]), member(2, [1, 1, 2]), machine(3, unreachable)],
  });
  expect(releasesOf(facts).schemas[0].pending).toEqual([{ version: 2, name: '', kind: 'unknown' }]);
  expect(diagnose(facts).map(({ check }) => check)).toEqual(['daemon']);
});

it("advises a rollback if a library's migration has failed", () => {
  const failed = member(3, [1, 1, 1], {
    feature: 'tags',
    pending: [{ ...CONTRACT, kind: 'expand' }],
  });
  Object.assign(failed.response.report, {
    database_open: false,
    database_status: 'Database is waiting for an upgrade: update 2 cannot be applied',
  });
  expect(diagnose(healthy({ members: [machine(1), machine(2), failed] }))).toMatchObject([
    { repair: expect.stringMatching(/^Roll back.* on c3.*Do not upgrade c1 and c2/) },
  ]);
});

it.each([
  ['Database is offline', 'warning'],
  ['Database is still starting', 'warning'],
  ['Database is still starting: the disk is full', 'critical'],
])('rates "%s" beside serving members as %s', (status, severity) => {
  const closed = machine(3, reported(report(3, { database_open: false, database_status: status })));
  const members = [1, 2].map((number) => member(number, [2, 1, 1], { applied: 2 }));
  expect(diagnose(healthy({ members: [...members, closed] }))).toMatchObject([
    { severity, member: 'c3' },
    { severity: 'info', check: 'versions' },
  ]);
});

it("shows a contract's error only to callers that may read the data", () => {
  const members = [1, 2, 3].map((number) =>
    member(number, [2, 2, 2], { pending: [CONTRACT] }, { contract_failure: 'hidden' }),
  );
  const facts = healthy({ members });
  const [finding] = identifiedFindings(facts);
  expect(problemOf(finding, '', true).problem).toContain('hidden');
  const shown = [problemOf(finding, '', false), releasesOf(facts), diagnose(allowedFacts(facts))];
  expect(JSON.stringify(shown)).not.toContain('hidden');
});
