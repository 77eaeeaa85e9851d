import { describe, expect, it } from 'vitest';
import { checkLayout } from './check-layout.js';
import { healthy, machine, report, reported, row, unreachable } from './facts.fixture.js';

/**
 * The findings for members such as `5@1 5@2w -5 go`. A word has the setting `voters`, after `@` a failure domain, and
 * `w` for a witness. `-` marks an offline member. The first `voters` members vote.
 */
function findingsOf(text: string, { inForce = 3, voters = 3 } = {}) {
  const words = text.split(' ').map((word, at) => ({
    word,
    number: at + 1,
    address: row(at + 1).address,
    voters: Number(/^-?(\d)/.exec(word)?.[1] ?? 3),
    witness: word.endsWith('w'),
    failure_domain: /@(\d)/.exec(word)?.[1] ?? '0',
  }));
  const nodes = words.map(({ number, address }) => ({
    id: BigInt(number),
    address,
    role: number <= voters ? 'voter' : 'stand-by',
  }));
  const responseOf = (placement) => {
    if (placement.word.startsWith('-')) return unreachable;
    if (placement.word === 'go') return { kind: 'no-report', version: '' };
    const layout = { voters: inForce, nodes: words };
    return reported(report(1, { address: placement.address, nodes, placement, layout }));
  };
  const facts = healthy({
    table: words.map(({ number }) => row(number)),
    members: words.map((word) => machine(word.number, responseOf(word))),
  });
  return checkLayout(facts).map(({ severity, problem }) => `${severity}: ${problem}`);
}

const FIVE = { inForce: 5, voters: 5 };

describe('the layout check', () => {
  it.each([
    ['3 3 3', {}],
    ['3 3 go', {}],
    ['3 3 3w', {}],
    ['3 3 -3w', {}],
    ['3@1 3@2 3w', {}],
    ['3 3@1 3w', {}],
    ['3@1', { voters: 1 }],
    ['5 5 5 -5 -5', FIVE],
    ['5@1 5@1 5@2 5@2 5@3w', FIVE],
  ])('accepts %s', (members, layout) => {
    expect(findingsOf(members, layout)).toEqual([]);
  });

  it.each([
    ['5 5 5 5', { inForce: 5 }, /^info: .* for 5 voters: its size of 4 allows only 3$/],
    ['5 5 3 3 3', {}, /^warning: .*: 3 on c3, c4 and c5; 5 on c1 and c2. .* stays at 3 /],
    ['5 5 5 5 -3', {}, /^warning: .*: 3 on c5; 5 on c1, c2, c3 and c4/],
    ['5 5 5 5 go', FIVE, /^warning: c5 would undo the setting of 5 voters/],
    ['5 5 5 5 go', {}, /^warning: c5 would undo the setting of 5 voters/],
    ['3 -3 3w', {}, /^warning: Only one member serves the application: c1$/],
    ['3 3w -3w', {}, /^warning: Only one member serves the application: c1$/],
    ['3w 3w -3', {}, /^critical: No member serves the application/],
    ['3@1 3@1 3w', {}, /^warning: The loss of failure domain 1 .* 2 of 3 voters \(c1 and c2\)$/],
    ['5 5 5@2 5@2 5@2', FIVE, /^warning: The loss of failure domain 2 .* 3 of 5 voters/],
  ])('reports %s', (members, layout, expected) => {
    expect(findingsOf(members, layout)).toEqual([expect.stringMatching(expected)]);
  });
});
