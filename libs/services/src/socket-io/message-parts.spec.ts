import { randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import { PartJoiner, split } from './message-parts.js';

const message = randomBytes(2_500_000);
const [first, second, third] = split(message);

it('joins the parts of each sender separately', () => {
  const joiner = new PartJoiner();
  for (const part of [first, second]) for (const from of ['a', 'b']) joiner.add(from, part);
  for (const from of ['a', 'b']) expect(joiner.add(from, third).equals(message)).toBe(true);
});

it('does not join parts across a gap', () => {
  const joiner = new PartJoiner();
  joiner.add('a', first);
  joiner.discard('a');
  const results = [second, third, first, second, third].map(
    (part) => joiner.add('a', part)?.length,
  );
  expect(results).toEqual([undefined, undefined, undefined, undefined, message.length]);
});
