import { describe, expect, it } from 'vitest';
import { checkEdit, checkVoters } from './check-edit.js';
import { formatMembers, parseMembers, type DqliteMember } from './member-records.js';

const c1: DqliteMember = {
  id: 3_297_041_220_608_546_238n,
  address: '10.0.0.1:9000',
  role: 'voter',
  name: 'c1',
};
const c2: DqliteMember = { id: 2n, address: '10.0.0.2:9000', role: 'stand-by', name: 'c2' };
const current = [c1, c2];
/** The ID of c1 after `jq` has rounded it. */
const ROUNDED = 3_297_041_220_608_546_300n;

describe('the voters of an edit', () => {
  /** One member for each letter: voter, stand-by or spare (`-`). */
  const listOf = (roles: string): DqliteMember[] =>
    roles.split('').map((letter, at) => ({
      ...c1,
      name: `c${at + 1}`,
      role: { v: 'voter', s: 'stand-by' }[letter] ?? 'spare',
    }));

  it.each([
    ['v--ss', [], 'cluster edit --lost c2,c3'],
    ['vvsss', [], 'cluster edit --lost c3'],
    ['v--vv', ['c2'], 'cluster edit --lost c2,c3'],
    ['vvvvv', [], 'Cannot promote c4, c5'],
  ])('cannot become %s with the lost members %j', (roles, lost, message) => {
    expect(() => checkVoters(listOf('vvvss'), listOf(roles), lost)).toThrow(message);
  });

  it.each([
    ['vvv-s', []],
    ['v--vv', ['c2', 'c3']],
  ])('can become %s with the lost members %j', (roles, lost) => {
    expect(() => checkVoters(listOf('vvvss'), listOf(roles), lost)).not.toThrow();
  });
});

describe('an edited member list', () => {
  it('may change addresses, roles and order, or nothing at all', () => {
    expect(checkEdit(current, current)).toEqual(current);
    const edited = [
      { ...c2, role: 'voter', address: '[FD00:0::2]:1' },
      { ...c1, role: 'spare', address: '10.0.0.2:9000' },
    ];
    expect(checkEdit(current, edited)).toEqual([
      { ...c2, role: 'voter', address: '[fd00::2]:1' },
      { ...c1, role: 'spare', address: '10.0.0.2:9000' },
    ]);
  });

  it('may contain an ID that a tool has rounded', () => {
    expect(checkEdit(current, [{ ...c1, id: ROUNDED }, c2])).toEqual(current);
  });

  it.each<[string, DqliteMember[]]>([
    ['members cannot be added or removed', [c1]],
    ['members cannot be added or removed', [c1, c1]],
    ['members cannot be added or removed', [c1, c2, { ...c2, id: 3n }]],
    ['ID or name changed for member c3', [c1, { ...c2, name: 'c3' }]],
    ['ID or name changed for member c2', [c1, { ...c2, id: 3n }]],
    ['ID or name changed for member c2', [c1, { ...c1, name: 'c2' }]],
    ['ID or name changed for member c1', [{ ...c1, id: 3_297_041_220_608_547_000n }, c2]],
    ['ID or name changed for member c3', [{ ...c1, id: ROUNDED, name: 'c3' }, c2]],
    ['Invalid address "host/x:1": ', [c1, { ...c2, address: 'host/x:1' }]],
    ['it is a wildcard address', [c1, { ...c2, address: '0.0.0.0:9000' }]],
    ['Invalid address "": ', [c1, { ...c2, address: '' }]],
    ['Duplicate address "10.0.0.1:9000"', [c1, { ...c2, address: c1.address }]],
    ['invalid dqlite role "leader"', [c1, { ...c2, role: 'leader' }]],
    ['At least one voter is required', [{ ...c1, role: 'spare' }, c2]],
  ])('is rejected with %j', (text, edited) => {
    expect(() => checkEdit(current, edited)).toThrow(text);
  });
});

describe('the YAML of a member list', () => {
  it("has the protocol's keys and exact IDs", () => {
    expect(formatMembers(current)).toBe(
      '- id: 3297041220608546238\n  address: 10.0.0.1:9000\n  role: voter\n  name: c1\n' +
        '- id: 2\n  address: 10.0.0.2:9000\n  role: stand-by\n  name: c2\n',
    );
    expect(parseMembers(formatMembers(current), 'x')).toEqual(current);
    expect(parseMembers(`\ufeff${formatMembers(current)}`, 'x')).toEqual(current);
    const quotedIds = formatMembers(current).replaceAll(/id: (\d+)/g, 'id: "$1"');
    expect(parseMembers(quotedIds, 'x')).toEqual(current);
  });

  it('may have CR line endings and upper-case roles', () => {
    const text = `# Members\n${formatMembers(current)}`.replace('voter', 'VOTER');
    const parsed = parseMembers(text.replaceAll('\n', '\r'), 'x');
    expect(checkEdit(current, parsed)).toEqual(current);
  });

  it('may have names that YAML parses as numbers', () => {
    const text = '- id: 1\n  address: a\n  role: b\n  name: 12';
    expect(parseMembers(text, 'x')).toMatchObject([{ name: '12' }]);
  });

  it.each([
    ['a: [', 'The text is not YAML: '],
    ['- id: 1\n\taddress: a', '"\\taddress: a"'],
    ['-\u00a0id: 1\n  address: a', '"-\\u{a0}id: 1"'],
    ['', 'The text is not a valid member list: it must be a list of members'],
    ['- id: x\n  address: a\n  role: b\n  name: c', 'id must be a number (member 1, id)'],
    ['- id: 3.2970412206085463e+18\n  address: a\n  role: b\n  name: c', 'id has lost digits'],
    ['- id: 1\n  address: a\n  role: b', 'name must be a string (member 1, name)'],
    [
      '- id: 1\n  address: a\n  role: b\n  name: c\n  extra: 1',
      'The text is not a valid member list',
    ],
  ])('%j is rejected', (text, reason) => {
    expect(() => parseMembers(text, 'The text')).toThrow(reason);
  });

  it('is rejected with a message that truncates a long key', () => {
    const text = `- id: 1\n  address: a\n  role: b\n  name: c\n  ${'k'.repeat(1_000)}: 1\n`;
    expect(() => parseMembers(text, 'The text')).toThrow(
      /^The text is not a valid member list: Unrecognized key: "k{100,200}\.\.\. \(member 1\)$/,
    );
  });
});
