import { expect, it } from 'vitest';
import { encodeValue, parseValue } from '../../protocol/parse-body.js';
import { checkMemory } from './check-memory.js';
import { healthy, machine, report, reported } from './facts.fixture.js';
import { memberReportSchema } from './report.js';

const MIB = 2 ** 20;

/** Parses the report as the doctor does, because that gives a missing number the value 0. */
function severitiesFor(database_size, limit) {
  const memory = { used: 1, available: 1, total: 1000 * MIB, ...limit };
  const sent = { ...encodeValue(memberReportSchema, report(1)), database_size, memory };
  const members = [machine(1, reported(parseValue(memberReportSchema, sent, 'report')))];
  return checkMemory(healthy({ members })).map(({ severity }) => severity);
}

it('warns before the limit, and is critical at it', () => {
  const limit = { database_limit: 100 * MIB };

  expect([79, 80, 100].map((size) => severitiesFor(size * MIB, limit))).toEqual([
    [],
    ['warning'],
    ['critical'],
  ]);
});

it.each([0, 50 * MIB])('ignores a member without a database process, with %i bytes', (size) => {
  expect(severitiesFor(size, {})).toEqual([]);
});
