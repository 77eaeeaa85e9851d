import { describe, expect, it } from 'vitest';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { DECLARATION, type Declaration } from '../../state/recovery-declaration.js';
import { decideLost, type LocalView } from './decide-lost.js';

async function member(id: string) {
  const pair = await generateKeyPair({ commonName: id });
  return {
    ...pair,
    id,
    name: `c${id}`,
    fingerprint: fingerprintOf(pair.certificate),
    isLost: false,
  };
}
type Member = Awaited<ReturnType<typeof member>>;

const [c1, c2, c3, c4, marker] = await Promise.all([
  member('1'),
  member('2'),
  member('3'),
  member('4'),
  member('0'),
]);
const asLost = ({ id, name }: Member): Member => ({ ...marker, id, name, isLost: true });

/** The recovery on c1. It did not know c4. */
const first: Declaration = {
  id: 'first',
  signer: c1.fingerprint,
  clusterKey: 'key',
  kept: ['1'],
  lost: ['2', '3'],
};
/** A recovery of the other side. */
const opposite: Declaration = {
  ...first,
  id: 'opposite',
  signer: c2.fingerprint,
  kept: ['2', '3'],
  lost: ['1'],
};

function decide(
  self: Member,
  view: Partial<LocalView> = {},
  { claims = first, key = c1, from = c1 } = {},
) {
  const local = {
    name: self.name,
    members: [c1, c2, c3, c4],
    recoveries: [],
    overrulers: [],
    ...view,
  };
  return decideLost(local, DECLARATION.sign(claims, key.privateKey), from.fingerprint);
}

describe('a declaration stops', () => {
  it.each([c1, c3])('a member that it names, if it comes from $name', (from) => {
    expect(decide(c2, {}, { from })).toMatchObject({ otherSide: ['c1'], isKept: false });
  });

  it('a member that it does not name, only if that member trusts the lost sender', () => {
    expect(decide(c4, {}, { from: c2 })).toMatchObject({ isKept: false });
    expect(decide(c4)).toBeUndefined();
    expect(decide(c4, { members: [c1, asLost(c2), asLost(c3), c4] }, { from: c2 })).toBeUndefined();
  });

  it('a member that it keeps, only while that member trusts the lost ones', () => {
    const claims = { ...first, kept: ['1', '4'] };
    expect(decide(c4, {}, { claims })).toMatchObject({ isKept: true });
    expect(decide(c4, { members: [c1, asLost(c2), asLost(c3), c4] }, { claims })).toBeUndefined();
  });
});

describe('a declaration is ignored', () => {
  it('if it is malformed, or another key has signed it', () => {
    const view = { name: 'c2', members: [c1, c2], recoveries: [], overrulers: [] };
    expect(decideLost(view, 'a.b', c1.fingerprint)).toBeUndefined();
    expect(decide(c2, {}, { key: c3 })).toBeUndefined();
  });

  it('if its signer was removed, or was declared lost', () => {
    expect(decide(c2, { members: [c2, c3] })).toBeUndefined();
    expect(decide(c2, { members: [asLost(c1), c2, c3] })).toBeUndefined();
  });

  it('by a member that has joined again with its name and its certificate', () => {
    expect(decide(c2, { members: [c1, { ...c2, id: '22' }] })).toBeUndefined();
  });

  it('by a rebuilt cluster with the same keys, whose first member has the same node ID', () => {
    expect(decide(c2, { members: [{ ...c1, id: '11' }, c2] })).toBeUndefined();
  });

  it('by its signer, even after a rollback', () => {
    expect(decide(c1, {}, { from: c2 })).toBeUndefined();
  });
});

describe('if both sides were recovered', () => {
  const recovered = {
    members: [c1, asLost(c2), asLost(c3)],
    recoveries: [first],
    overrulers: [c2, c3],
  };
  const overruling = { claims: { ...opposite, overrules: 'first' }, key: c2, from: c2 };

  it('neither stops, unless the operator has decided against it', () => {
    expect(decide(c1, recovered, { ...overruling, claims: opposite })).toBeUndefined();
    expect(decide(c1, recovered, overruling)).toMatchObject({ otherSide: ['c2', 'c3'] });
  });

  it('a revoked member cannot overrule the recovery', () => {
    expect(decide(c1, { ...recovered, overrulers: [] }, overruling)).toBeUndefined();
  });

  it("the operator's last decision counts", () => {
    const recoveries = [first, { ...first, id: 'last', overrules: 'opposite' }];
    expect(decide(c1, { ...recovered, recoveries }, overruling)).toBeUndefined();
  });
});
