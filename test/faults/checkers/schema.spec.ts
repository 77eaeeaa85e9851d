import { describe, expect, it } from 'vitest';
import { checkSchema, type SchemaObservation } from './schema.js';

const sample = (at: number, database: number, ...members: number[]): SchemaObservation => ({
  at,
  database: { internal: 6, external: database },
  members: members.map((external, index) => ({ name: `c${index + 1}`, internal: 6, external })),
});

describe('a history of schemas', () => {
  it('is accepted when the database waits for the slowest member', () => {
    const history = [
      sample(0, 1, 1, 1),
      sample(1, 1, 2, 1),
      sample(2, 1, 2, 2),
      sample(3, 2, 2, 2),
    ];
    expect(checkSchema(history).violations).toEqual([]);
  });

  it.each<[string, RegExp, SchemaObservation[]]>([
    ['the database is ahead of one member', /ahead/, [sample(0, 2, 2, 1)]],
    ['it goes back', /went back/, [sample(0, 2, 2, 2), sample(1, 1, 2, 2)]],
  ])('is rejected when %s', (_, what, history) => {
    expect(checkSchema(history).violations[0]?.what).toMatch(what);
  });
});
