import { expect, it } from 'vitest';
import { checkCopies } from './copies.js';

const copy = { name: 'c1', status: 'ok', detail: '', damages: 1, repairs: ['line'] };

it.each([
  [{}, []],
  [{ status: 'repairing' }, ['the copy of c1 is repairing']],
  [{ status: 'unchecked' }, ['the copy of c1 is unchecked']],
  [{ damages: 0 }, ['c1 needed a repair without damage']],
])('finds in a copy with %o the violations %o', (change, expected) => {
  expect(checkCopies([{ ...copy, ...change }]).violations.map(({ what }) => what)).toEqual(
    expected,
  );
});
