/** What a machine decides after a round, and how its status explains a wait. */
import { describe, expect, it } from 'vitest';
import {
  decidePromise,
  decideStep,
  isApplicant,
  standingOf,
  type FounderContact,
  type Self,
} from './decide-formation.js';
import { describeIncomplete, describeWaiting, findingsAbout } from './describe-formation.js';
import { answerOf, contactOf, FOUNDERS, machineOf } from './formation.fixture.js';
import type { Answer, Hello, Standing } from './messages.js';

const promised = { standing: { kind: 'blank', promisedTo: 'machine-n1' } } as const;
const member = (cluster = 'A'): Partial<Answer> => ({ standing: { kind: 'member', cluster } });
const token = { admission: { kind: 'token', token: 'T' } } as const;
const former = { standing: { kind: 'former', cluster: 'A' } } as const;
const joinOnly = { standing: { kind: 'join-only' } } as const;
const down = contactOf('n3', { kind: 'unreachable', reason: 'nothing listens there' });

/** The step, or the status if the step is to wait. */
function outcomeOf(self: Self, ...contacts: FounderContact[]): string {
  const step = decideStep(self, FOUNDERS, contacts);
  if (step.kind !== 'wait') return step.kind;
  const { problem, repair } = describeWaiting(self, { founders: FOUNDERS }, step.obstacles);
  return `${problem}; ${repair}`;
}

describe('the first founder', () => {
  const n1 = machineOf('n1', promised);

  it('proposes when all founders are blank, and bootstraps when all have promised', () => {
    expect(outcomeOf(n1, answerOf('n2'), answerOf('n3'))).toBe('propose');
    expect(outcomeOf(n1, answerOf('n2', promised), answerOf('n3'))).toBe('propose');
    expect(outcomeOf(n1, answerOf('n2', promised), answerOf('n3', promised))).toBe('bootstrap');
  });

  it('needs its own promise, even if it is the only one', () => {
    expect(decideStep(machineOf('n1'), FOUNDERS.slice(0, 1), [])).toEqual({ kind: 'propose' });
    expect(decideStep(n1, FOUNDERS.slice(0, 1), [])).toEqual({ kind: 'bootstrap' });
  });

  it.each<[FounderContact, string]>([
    [down, 'n3 at n3.lan:8443 is unreachable (nothing listens there)'],
    [contactOf('n3', { kind: 'wrong-secret' }), 'n3 at n3.lan:8443 has a different secret'],
    [contactOf('n3', { kind: 'no-formation' }), 'does not take part in formation'],
    [answerOf('n3', { ...promised, name: 'box' }), 'is named box, not n3'],
    [answerOf('n3', { ...promised, founders: 'n1,n3' }), 'different list of founders (n1,n3)'],
    [answerOf('n3', { ...promised, release: 'schema 6/2' }), 'n3 runs a different release'],
    [answerOf('n3', joinOnly), 'n3 is in join-only mode'],
    [answerOf('n3', { standing: { kind: 'busy' } }), 'n3 is starting, joining or stopping'],
    [answerOf('n3', former), 'run "microctl formation reset" on n3'],
    [
      answerOf('n3', { standing: { kind: 'blank', promisedTo: 'an earlier disk' } }),
      'run "microctl formation reset" on n3',
    ],
    [
      answerOf('n3', { ...member(), admission: { kind: 'later', reason: 'no leader' } }),
      'n3 cannot admit it yet (no leader)',
    ],
  ])('waits for one founder (%#)', (n3, status) => {
    expect(outcomeOf(n1, answerOf('n2', promised), n3)).toContain(status);
  });

  it.each<[Standing, string]>([
    [joinOnly.standing, 'Waiting to join a cluster in join-only mode'],
    [former.standing, 'Waiting for the cluster that this machine was a member of'],
    [{ kind: 'blank', promisedTo: 'n0' }, 'run "microctl formation reset" on n1'],
  ])('does not bootstrap if it is %j', (standing, status) => {
    const others = [answerOf('n2', promised), answerOf('n3', promised)];
    expect(outcomeOf(machineOf('n1', { standing }), ...others)).toContain(status);
  });
});

describe('a witness', () => {
  const witness = { witness: true };

  it('leaves the bootstrap to the next founder', () => {
    expect(outcomeOf(machineOf('n1', witness), answerOf('n2'), answerOf('n3'))).toContain(
      'n2 has not bootstrapped yet',
    );
    expect(outcomeOf(machineOf('n2'), answerOf('n1', witness), answerOf('n3'))).toBe('propose');
  });

  it('says what to do if all founders are witnesses', () => {
    expect(
      outcomeOf(machineOf('n1', witness), answerOf('n2', witness), answerOf('n3', witness)),
    ).toContain(
      'n3 is a witness; a witness does not bootstrap, so restart at least one founder without --witness',
    );
  });

  it('needs a reset if it became one after it had proposed', () => {
    const n1 = answerOf('n1', { ...witness, ...promised });
    expect(outcomeOf(machineOf('n2'), n1, answerOf('n3'))).toContain(
      'run "microctl formation reset" on n1',
    );
  });
});

describe('any other machine', () => {
  const n4 = machineOf('n4');

  it('never bootstraps', () => {
    expect(outcomeOf(machineOf('n2'), answerOf('n1'), answerOf('n3'))).toContain(
      'n1 has not bootstrapped yet',
    );
    expect(outcomeOf(n4, answerOf('n1'), answerOf('n2'), answerOf('n3'))).toContain(
      '(n4 is not a founder)',
    );
  });

  it('joins through one member, whatever its list and the other founders say', () => {
    expect(outcomeOf(n4, down, answerOf('n2', { ...member(), ...token, founders: '' }))).toBe(
      'join',
    );
  });

  it('joins neither of two clusters', () => {
    const n1 = answerOf('n1', { ...member('A'), ...token });
    const n2 = answerOf('n2', { ...member('B'), ...token });
    expect(outcomeOf(n4, n1, n2)).toContain(
      'n1 belongs to the cluster A; n2 belongs to the cluster B',
    );
  });

  it('joins only its own cluster after a removal', () => {
    const removed = machineOf('n4', former);
    expect(outcomeOf(removed, answerOf('n1', { ...member('A'), ...token }))).toBe('join');
    expect(outcomeOf(removed, answerOf('n1', { ...member('B'), ...token }))).toContain(
      'run "microctl formation reset" here',
    );
  });

  it.each<[Partial<Answer>, string]>([
    [{ admission: { kind: 'removed' } }, 'run "microctl formation admit n4" on a member'],
    [{ admission: { kind: 'name-taken' } }, 'run "microctl cluster remove n4 --force" and then'],
    [
      { release: 'schema 6/2', version: '2.0.0' },
      'different release (version 2.0.0, 2 application migrations and 6 framework migrations)',
    ],
  ])('says what to do if a member answers %j', (answer, status) => {
    expect(outcomeOf(n4, down, answerOf('n1', { ...member(), ...answer }))).toContain(status);
  });
});

describe('a founder that receives a hello', () => {
  const proposal: Hello = { ...machineOf('n1'), proposes: true };

  it('promises once, and only to a founder with the same list and release', () => {
    const n2 = machineOf('n2');
    expect(decidePromise(n2, FOUNDERS, proposal)).toBe(true);
    for (const change of [{ proposes: false }, { name: 'n4' }, { founders: '' }, { release: '' }]) {
      expect(decidePromise(n2, FOUNDERS, { ...proposal, ...change })).toBe(false);
    }
    for (const change of [promised, former, joinOnly, member()]) {
      expect(decidePromise(machineOf('n2', change), FOUNDERS, proposal)).toBe(false);
    }
  });

  it('considers admission only for a machine that could join its cluster', () => {
    const asks = (changes: Partial<Answer>, cluster = 'A') =>
      isApplicant(machineOf('n2', member(cluster)), { ...proposal, ...changes });
    expect([asks({}), asks(joinOnly), asks(former)]).toEqual([true, true, true]);
    expect([asks(former, 'B'), asks(member()), asks({ release: '' })]).toEqual([
      false,
      false,
      false,
    ]);
  });

  it('is blank only while it is uninitialized and has never been a member', () => {
    const blank = { machine: 'm' };
    expect(standingOf('not-initialised', blank, false).kind).toBe('blank');
    expect(standingOf('not-initialised', { ...blank, cluster: 'A' }, true).kind).toBe('former');
    for (const lifecycle of ['starting', 'ready', 'waiting', 'resetting', 'stopping'] as const) {
      expect(standingOf(lifecycle, blank, false).kind).toBe('busy');
    }
  });
});

describe('a member', () => {
  const n1 = machineOf('n1', member('A'));

  it('reports a second cluster and a different secret, but no unreachable founder', () => {
    const contacts = [answerOf('n2', member('B')), contactOf('n3', { kind: 'wrong-secret' })];
    expect(findingsAbout(n1, contacts)).toMatchObject([
      { severity: 'critical', problem: expect.stringContaining('There are two clusters') },
      { severity: 'warning', problem: expect.stringContaining('different secret') },
    ]);
    expect(findingsAbout(n1, [answerOf('n2', member('A')), down])).toEqual([]);
  });

  it('says what its new cluster lacks', () => {
    const three = { members: 3, voters: 3 };
    expect(describeIncomplete(n1, { members: 2, voters: 1 }, three, [down]).problem).toBe(
      'The new cluster has 2 of 3 members: n3 at n3.lan:8443 is unreachable (nothing listens there)',
    );
    expect(describeIncomplete(n1, { members: 3, voters: 2 }, three, []).problem).toBe(
      'The new cluster has 2 of 3 voters',
    );
  });
});
