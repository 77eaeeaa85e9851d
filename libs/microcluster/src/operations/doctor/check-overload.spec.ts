import { expect, it } from 'vitest';
import { diagnose } from './diagnose.js';
import { healthy, machine, report, reported } from './facts.fixture.js';

const findingsFor = (...loads) =>
  diagnose(
    healthy({
      members: [1, 2, 3].map((n) => machine(n, reported(report(n, { write_load: loads[n - 1] })))),
    }),
  );
const held = (name, held_ms) => ({ name, held_ms });

it('reports nothing while no writer waits', () => {
  expect(findingsFor({ holders: [held('POST /orders', 20_000)] })).toEqual([]);
});

it('names the holders of all members in one finding, and suggests the option', () => {
  const findings = findingsFor(
    { overload: { wait_ms: 4_200, rejected: 0 }, holders: [held('POST /orders', 2_000)] },
    { holders: [held('the job "import"', 15_000), held('POST /notes', 100)] },
    { overload: { wait_ms: 1_000, rejected: 0 }, holders: [held('POST /orders', 2_900)] },
  );

  expect(findings).toMatchObject([
    {
      severity: 'warning',
      check: 'overload',
      problem:
        'Writers are waiting for the write lock: about 4.2 s on c1 and c3; the lock is held longest by ' +
        'the job "import" (75%) and POST /orders (25%)',
      repair: expect.stringContaining('set maxWriteWaitMs'),
    },
  ]);
});

it('counts the rejections, and does not suggest the option that causes them', () => {
  const load = { overload: { wait_ms: 1_900, rejected: 40 }, holders: [] };

  const [{ problem, repair }] = findingsFor(load, load);

  expect(problem).toMatch(/; 80 requests were rejected in the last 20 s$/);
  expect(repair).not.toContain('maxWriteWaitMs');
});

it('names the member whose connection pool is exhausted', () => {
  const reports = [report(1), report(2, { connections_held_by: ['streams'] }), report(3)];
  const members = reports.map((it, index) => machine(index + 1, reported(it)));

  expect(diagnose(healthy({ members }))).toMatchObject([
    {
      severity: 'warning',
      check: 'connections',
      member: 'c2',
      problem: 'The connection pool of c2 is exhausted: further streams must wait',
    },
  ]);
});
