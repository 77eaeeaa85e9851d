import { describe, expect, it } from 'vitest';
import { zeroTime } from '../../../protocol/time.js';
import {
  checkExtensions,
  checkRelease,
  checkVersions,
  isHalfJoined,
  type MemberRelease,
} from './check-versions.js';

const LOCAL = { internal: 6, external: 2 };
const HALF_JOINED = { role: 'PENDING', heartbeat: zeroTime() };

function member(name: string, differences: Partial<MemberRelease> = {}): MemberRelease {
  return {
    id: 2,
    name,
    role: 'voter',
    heartbeat: new Date(),
    schemaInternal: 6,
    schemaExternal: 2,
    extensions: ['a', 'b'],
    ...differences,
  };
}

describe('schema versions', () => {
  it.each<[string, MemberRelease[], object]>([
    ['alone', [member('me')], { kind: 'proceed' }],
    ['all equal', [member('me'), member('b')], { kind: 'proceed' }],
    [
      'others behind',
      [member('me'), member('b', { schemaExternal: 1 }), member('c', { schemaInternal: 5 })],
      { kind: 'wait', blockedBy: ['b', 'c'] },
    ],
    [
      'one ahead of us, others behind',
      [member('b', { schemaInternal: 7 }), member('c', { schemaInternal: 5 })],
      { kind: 'behind', newer: ['b'], message: `This node's version is behind, please upgrade` },
    ],
    [
      'one both ahead and behind',
      [member('b', { schemaInternal: 5, schemaExternal: 3 })],
      { kind: 'behind', newer: ['b'], message: `This node's version is behind, please upgrade` },
    ],
    [
      'half-joined rows, which never count',
      [
        member('me'),
        member('b', { ...HALF_JOINED, schemaInternal: 9 }),
        member('c', { ...HALF_JOINED, schemaExternal: 0 }),
      ],
      { kind: 'proceed' },
    ],
  ])('%s', (_what, members, expected) => {
    expect(checkVersions(LOCAL, members)).toEqual(expected);
  });
});

describe('API extensions', () => {
  it.each<[string, readonly string[] | undefined, string]>([
    ['equal', ['a', 'b'], 'proceed'],
    ['none stored', undefined, 'wait'],
    ['shorter', ['a'], 'wait'],
    ['shorter and different', ['z'], 'wait'],
    ['longer', ['a', 'b', 'c'], 'behind'],
    ['as long but different', ['a', 'c'], 'behind'],
    ['as long but in another order', ['b', 'a'], 'behind'],
  ])('%s', (_what, extensions, kind) => {
    expect(checkExtensions(['a', 'b'], [member('me'), member('b', { extensions })]).kind).toBe(
      kind,
    );
  });

  it('names the extension that a newer release has dropped', () => {
    const check = checkExtensions(['a', 'c'], [member('b', { extensions: ['a', 'b', 'c'] })]);
    expect(check).toMatchObject({
      message: expect.stringContaining(
        'please upgrade: this release lacks "b", or lists it in a different position than b. Only append names',
      ),
    });
  });
});

describe('a half-joined member', () => {
  it.each<[string, Partial<MemberRelease>, boolean]>([
    ['is pending and has no heartbeat', HALF_JOINED, true],
    ['has fully joined once it has a heartbeat', { role: 'PENDING' }, false],
    ['has fully joined if it has a role', { heartbeat: zeroTime() }, false],
    [
      'is never the bootstrap member, even before its first round',
      { ...HALF_JOINED, id: 1 },
      false,
    ],
  ])('%s', (_what, differences, expected) => {
    expect(isHalfJoined(member('b', differences))).toBe(expected);
  });
});

describe('a release', () => {
  const local = { versions: LOCAL, extensions: ['a', 'b'] };

  it('waits for schema versions first, regardless of the extensions of older members', () => {
    const old = member('b', { schemaExternal: 1, extensions: ['a', 'b', 'dropped'] });
    expect(checkRelease('schema', local, [old])).toEqual({ kind: 'wait', blockedBy: ['b'] });
  });

  it('is rejected before the migrations if its extensions would be rejected after them', () => {
    const newer = member('b', { extensions: ['a', 'b', 'c'] });
    expect(checkRelease('schema', local, [newer]).kind).toBe('behind');
    expect(checkRelease('extensions', local, [newer]).kind).toBe('behind');
  });

  it('does not wait for extensions before the migrations, because one of those may store them', () => {
    const older = member('b', { extensions: undefined });
    expect(checkRelease('schema', local, [older]).kind).toBe('proceed');
    expect(checkRelease('extensions', local, [older])).toEqual({ kind: 'wait', blockedBy: ['b'] });
  });
});
