/** A recovery plan either runs exactly as it was written, or is rejected. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { recoveryJournal } from './plan.js';

const c1 = { id: 3_297_041_220_608_546_238n, address: '127.0.0.1:1', role: 'voter', name: 'c1' };
const c2 = { id: 2n, address: '127.0.0.1:2', role: 'spare', name: 'c2' };

let root: string;
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'plan-'));
});
afterEach(() => rm(root, { recursive: true, force: true }));

const write = (plan: object) =>
  writeFile(
    path.join(root, 'recovering.json'),
    JSON.stringify(plan, (_key, value: unknown) =>
      typeof value === 'bigint' ? `${value}` : value,
    ),
  );

describe('a recovery plan', () => {
  it('is read back unchanged', async () => {
    const members = [{ ...c1, role: 'voter' } as const, { ...c2, role: 'spare' } as const];
    await recoveryJournal.begin(root, { kind: 'load', self: 2n, members });
    expect(await recoveryJournal.pending(root)).toEqual({ kind: 'load', self: 2n, members });
  });

  it('is undefined if there is no file', async () => {
    expect(await recoveryJournal.pending(root)).toBeUndefined();
  });

  it.each([
    ['it is about another member', { kind: 'load', self: 7n, members: [c1, c2] }],
    ['it has no members', { kind: 'load', self: 2n, members: [] }],
    ['it has no voter', { kind: 'load', self: 2n, members: [c2] }],
    ['an address is invalid', { kind: 'load', self: 2n, members: [c1, { ...c2, address: 'x' }] }],
    [
      'two members have the same address',
      { kind: 'rewrite', self: 2n, members: [c1, { ...c2, address: c1.address }] },
    ],
    ['a role is invalid', { kind: 'rewrite', self: 2n, members: [c1, { ...c2, role: 'king' }] }],
    ['its kind is unknown', { kind: 'guess', self: 2n, members: [c1, c2] }],
  ])('is rejected with its file name when %s', async (_what, plan) => {
    await write(plan);
    await expect(recoveryJournal.pending(root)).rejects.toMatchObject({
      code: 'STATE_FILE_UNREADABLE',
      message: expect.stringContaining(path.join(root, 'recovering.json')),
    });
  });
});
