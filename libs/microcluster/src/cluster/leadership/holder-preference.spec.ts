import { expect, it } from 'vitest';
import { MicroclusterClientError } from '../../errors/client-error.js';
import { objectionOf } from './holder-preference.js';

const successor = { name: 'c2', address: '10.0.0.2:8443' };
const other = { name: 'c3', address: '10.0.0.3:8443' };
const status = (holds: boolean, is_busy = false) => ({
  answer: { holds_virtual_address: holds, is_busy },
});
const offline = { error: MicroclusterClientError.local('UNREACHABLE', 'no route') };
const go = {
  error: MicroclusterClientError.replied(404, 'not found', null, undefined, undefined, 'go'),
};

it.each([
  [undefined, successor, status(true)],
  [undefined, other, status(false)],
  [undefined, other, offline],
  ['c2 no longer holds the virtual address', successor, status(false)],
  ['c2 no longer holds the virtual address', successor, offline],
  ['c3 also holds the virtual address', other, status(true)],
  ['A long query or transaction is running on c3', other, status(false, true)],
  ['c3 is a Go member, and cannot pause its reads', other, go],
])('finds the objection %j (%#)', (objection, member, response) => {
  expect(objectionOf({ member, ...response }, successor.address)).toBe(objection);
});
