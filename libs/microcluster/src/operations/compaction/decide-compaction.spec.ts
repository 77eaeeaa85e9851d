import { describe, expect, it } from 'vitest';
import type { MemberStorage } from '../../protocol/member-storage.js';
import { requireCompactable, type CompactionMember } from './decide-compaction.js';

const MIB = 2 ** 20;
const DATA = 100 * MIB;
const ROOMY: MemberStorage = {
  engine: 'libdqlite 1.18.7 (pinned)',
  disk_free: 1000 * MIB,
  disk_minimum: 32 * MIB,
  memory_available: 1000 * MIB,
  oldest_index: 1,
};
const NO_COPY = { ...ROOMY, disk_free: 0, memory_available: 0, oldest_index: undefined };

const withSecond = (role: CompactionMember['role'], storage: CompactionMember['storage']) => () =>
  requireCompactable(DATA, [
    { name: 'c1', role: 'voter', storage: ROOMY },
    { name: 'c2', role, storage },
  ]);

describe('requireCompactable', () => {
  it.each([
    ['voter', 'unsupported', 'c2 runs Go Microcluster; upgrade it first'],
    ['voter', 'unknown', 'c2 does not report its engine'],
    ['voter', { ...ROOMY, disk_free: 239 * MIB }, '240 MiB of disk space on c2, but only 239 MiB'],
    ['spare', { ...ROOMY, disk_free: 239 * MIB }, '240 MiB of disk space on c2'],
    ['voter', { ...ROOMY, memory_available: 349 * MIB }, '350 MiB of memory'],
  ] as const)('rejects a %s with %j', (role, storage, message) => {
    expect(withSecond(role, storage)).toThrow(message);
  });

  it.each([
    ['voter', 'offline'],
    ['voter', { ...ROOMY, disk_free: 240 * MIB, memory_available: 350 * MIB }],
    ['spare', NO_COPY],
    ['stand-by', { ...ROOMY, disk_free: 0, memory_available: 0 }],
  ] as const)('accepts a %s with %j', (role, storage) => {
    expect(withSecond(role, storage)).not.toThrow();
  });

  it('rejects a stand-by without room if there are several voters', () => {
    const voters = ['c1', 'c2', 'c3'].map((name) => ({ name, role: 'voter', storage: ROOMY }));
    const standBy = { name: 'c4', role: 'stand-by', storage: { ...ROOMY, memory_available: 0 } };
    expect(() => requireCompactable(DATA, [...voters, standBy])).toThrow('memory on c4');
  });

  it('lets the only voter use its whole disk', () => {
    const storage = { ...ROOMY, disk_free: 2 * DATA };
    expect(() => requireCompactable(DATA, [{ name: 'c1', role: 'voter', storage }])).not.toThrow();
  });

  it('rejects more data than one entry can hold', () => {
    expect(() => requireCompactable(2001 * MIB, [])).toThrow('at most 2000 MiB');
  });
});
