import { expect, it } from 'vitest';
import { encodeValue, parseValue } from '../../protocol/parse-body.js';
import { checkMemory } from './check-memory.js';
import { healthy, machine, report, reported } from './facts.fixture.js';
import { memberReportSchema } from './report.js';

const MIB = 2 ** 20;

/** Parses the report as the doctor does, because that gives a missing number the value 0. */
function findingsFor(database_size, limit, more = {}) {
  const memory = { used: 1, available: 1, total: 1000 * MIB, ...limit };
  const sent = { ...encodeValue(memberReportSchema, report(1)), database_size, memory, ...more };
  const members = [machine(1, reported(parseValue(memberReportSchema, sent, 'report')))];
  return checkMemory(healthy({ members }));
}

const severitiesFor = (size, limit) => findingsFor(size, limit).map(({ severity }) => severity);

it('warns before the limit, and is critical at it', () => {
  const limit = { database_limit: 100 * MIB };

  expect([50, 80, 100].map((size) => severitiesFor(size * MIB, limit))).toEqual([
    [],
    ['warning'],
    ['critical'],
  ]);
});

it.each([0, 50 * MIB])('ignores a member without a database process, with %i bytes', (size) => {
  expect(severitiesFor(size, {})).toEqual([]);
});

it('warns while a restore over the present data is still possible, and names the alternative', () => {
  expect(findingsFor(60 * MIB, { database_limit: 100 * MIB })).toMatchObject([
    {
      severity: 'warning',
      problem: expect.stringMatching(/has 60 MiB of data.*a backup of about 71 MiB over it/),
      repair: expect.stringContaining('into a new cluster'),
    },
  ]);
});

it('warns before a backup is too large for one transaction, however much memory there is', () => {
  const limit = { database_limit: 20_000 * MIB };

  expect(findingsFor(3100 * MIB, limit)).toEqual([]);
  expect(findingsFor(3300 * MIB, limit, { database_free: 200 * MIB })).toEqual([]);
  expect(findingsFor(3300 * MIB, limit)).toMatchObject([
    { problem: expect.stringContaining('more than 4086 MiB cannot be restored') },
  ]);
});

it('reports a member that cannot measure its memory', () => {
  expect(findingsFor(MIB, {}, { memory: undefined, memory_error: 'no meminfo' })).toMatchObject([
    { severity: 'warning', problem: expect.stringMatching(/cannot measure.*no meminfo/) },
  ]);
});
