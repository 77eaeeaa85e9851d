/** The safety and liveness of formation, over random histories of starts, crashes, partitions and lost messages. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { FAILPOINTS_BY_OPERATION } from '../member/failpoints.js';
import { RULES, Simulation, type Loss, type Rules } from './simulation.fixture.js';

const NAMES = ['n1', 'n2', 'n3', 'n4'];
const numRuns = Number(process.env['MEMBERSHIP_RUNS'] ?? 200);
const TURNS_TO_BOOTSTRAP = 30;
/** Enough turns for every machine to bootstrap or join, one after another. */
const TURNS_TO_FORM = 150;

type Fault = 'crash' | 'loseDisk' | 'remove' | 'toggleWitness';
type Event =
  | { readonly type: 'steps'; readonly name: string; readonly losses: readonly Loss[] }
  | { readonly type: 'run'; readonly turns: number }
  | { readonly type: 'partition'; readonly names: readonly string[] }
  | { readonly type: Fault; readonly names: readonly string[] };

const some = fc.subarray(NAMES);
const loss = fc.constantFrom<Loss>('none', 'none', 'none', 'none', 'hello', 'answer');

function historyOf(...faults: readonly Fault[]) {
  const event = fc.oneof<fc.Arbitrary<Event>[]>(
    fc.record({
      type: fc.constant('steps'),
      name: fc.constantFrom(...NAMES),
      losses: fc.array(loss, { maxLength: 30, size: 'max' }),
    }),
    fc.record({ type: fc.constant('run'), turns: fc.integer({ min: 1, max: 40 }) }),
    fc.record({ type: fc.constant('partition'), names: fc.oneof(fc.constant([]), some) }),
    fc.record({ type: fc.constantFrom(...faults), names: some }),
  );
  return fc.array(event, { maxLength: 40, size: 'max' });
}

function apply(simulation: Simulation, event: Event): void {
  if (event.type === 'steps') for (const it of event.losses) simulation.step(event.name, it);
  else if (event.type === 'run') simulation.run(event.turns);
  else if (event.type === 'partition') simulation.partition(event.names);
  else for (const name of event.names) simulation[event.type](name);
}

function settle(simulation: Simulation): void {
  simulation.partition([]);
  for (let turn = 0; turn < TURNS_TO_FORM; turn += 10) {
    if (simulation.members.length < NAMES.length) simulation.run(10);
  }
}

const founderCount = fc.integer({ min: 1, max: NAMES.length });

/** At most one cluster forms, as long as one founder keeps its disk. */
function safety(rules: Rules) {
  const history = historyOf('crash', 'loseDisk', 'remove', 'toggleWitness');
  return fc.property(founderCount, fc.nat(), history, (founders, keeper, events) => {
    const simulation = new Simulation(NAMES, founders, rules);
    const keepsDisk = NAMES[keeper % founders];
    for (const event of events) {
      const isLoss = event.type === 'loseDisk';
      const allowed = isLoss ? { names: event.names.filter((name) => name !== keepsDisk) } : {};
      apply(simulation, { ...event, ...allowed });
    }
    simulation.partition([]);
    simulation.run(TURNS_TO_BOOTSTRAP);
    return simulation.clusters.length <= 1;
  });
}

/** Once all machines can talk, all become members of one cluster, unless all founders are witnesses. */
function liveness(rules: Rules) {
  return fc.property(founderCount, some, historyOf('crash'), (founders, witnesses, events) => {
    const simulation = new Simulation(NAMES, founders, rules);
    const first = NAMES.slice(0, founders).find((name) => !witnesses.includes(name));
    let bootstrapper: string | undefined;
    simulation.onStep = (name, step) => {
      if (step.startsWith('bootstrap')) bootstrapper = name;
    };
    for (const name of witnesses) simulation.toggleWitness(name);
    for (const event of events) apply(simulation, event);
    settle(simulation);
    if (bootstrapper !== first) return false;
    if (first === undefined) return true;
    return simulation.clusters.length === 1 && simulation.members.length === NAMES.length;
  });
}

describe('formation', () => {
  it('forms at most one cluster while one founder keeps its disk', async () => {
    await expect(fc.assert(safety(RULES), { numRuns })).resolves.toBeUndefined();
  });

  it('makes every machine a member once all can talk', async () => {
    await expect(fc.assert(liveness(RULES), { numRuns })).resolves.toBeUndefined();
  });

  const steps = [...FAILPOINTS_BY_OPERATION.bootstrap, ...FAILPOINTS_BY_OPERATION.join];
  it.each(steps)('completes after one machine or all of them crash at %s', (step) => {
    for (const victim of step.startsWith('bootstrap') ? ['n1'] : ['n2', 'n3', 'n4']) {
      for (const crashed of [[victim], NAMES]) {
        const simulation = new Simulation(NAMES, 3);
        let crashes = 0;
        simulation.onStep = (name, done) => {
          if (name !== victim || done !== step || crashes > 0) return;
          crashes += 1;
          for (const other of crashed) simulation.crash(other);
        };
        settle(simulation);
        const { members, clusters } = simulation;
        expect({ crashes, members, clusters: clusters.length }).toEqual({
          crashes: 1,
          members: NAMES,
          clusters: 1,
        });
      }
    }
  });

  it('keeps a removed member out, also after it loses its disk', () => {
    const simulation = new Simulation(NAMES, 3);
    settle(simulation);
    simulation.remove('n1');
    simulation.run(50);
    expect(simulation.members).toEqual(['n2', 'n3', 'n4']);
    simulation.loseDisk('n1');
    simulation.run(50);
    expect(simulation.members).toEqual(['n2', 'n3', 'n4']);
  });

  it.each<[number, string, Partial<Rules>]>([
    [1, 'with', {}],
    [
      2,
      'without',
      {
        withPromise: (record) => record,
        decideStep: (self, ...rest) => {
          const standing = { kind: 'blank', promisedTo: self.machine } as const;
          return RULES.decideStep({ ...self, standing }, ...rest);
        },
      },
    ],
  ])(
    'forms %i of two competing clusters %s the promise of a founder to itself',
    (count, _, changed) => {
      const simulation = new Simulation(NAMES, 2, { ...RULES, ...changed });
      const steps = (name: string, length: number) => {
        for (let step = 0; step < length; step += 1) simulation.step(name);
      };
      simulation.toggleWitness('n1');
      steps('n1', 1);
      // A start and two rounds, after which n2 has decided to bootstrap.
      steps('n2', 5);
      simulation.loseDisk('n1');
      simulation.toggleWitness('n1');
      steps('n1', 5);
      simulation.run(TURNS_TO_BOOTSTRAP);
      expect(simulation.clusters).toHaveLength(count);
    },
  );

  it('forms a second cluster if all founders lose their disks', () => {
    const simulation = new Simulation(NAMES, 3);
    settle(simulation);
    for (const name of ['n1', 'n2', 'n3']) simulation.loseDisk(name);
    settle(simulation);
    expect(simulation.clusters).toHaveLength(2);
  });
});

describe('the properties find a history that fails', () => {
  // The seed is fixed here, because another one may need more runs.
  const search = { seed: 1, numRuns: 5_000, endOnFailure: true };
  const violation = { cause: { message: expect.stringContaining('returning false') } };

  it.each<[string, Partial<Rules>]>([
    [
      'if silence counts as consent',
      {
        decideStep: (self, founders, contacts) =>
          RULES.decideStep(
            self,
            founders,
            contacts.filter(({ contact }) => contact.kind === 'answered'),
          ),
      },
    ],
    [
      'if a restart loses the promise',
      { reload: (record) => ({ ...record, promisedTo: undefined }) },
    ],
    [
      'if a removed member counts as blank',
      {
        standingOf: (lifecycle, record, joinOnly) =>
          lifecycle === 'not-initialised'
            ? { kind: 'blank', promisedTo: record.promisedTo }
            : RULES.standingOf(lifecycle, record, joinOnly),
      },
    ],
  ])('%s', async (_, broken) => {
    await expect(fc.assert(safety({ ...RULES, ...broken }), search)).rejects.toMatchObject(
      violation,
    );
  });

  it('if the first member admits two machines at once', async () => {
    const decideRefusal: Rules['decideRefusal'] = (name, roster) =>
      RULES.decideRefusal(name, { ...roster, members: [...roster.members, 'another'] });
    await expect(fc.assert(liveness({ ...RULES, decideRefusal }), search)).rejects.toMatchObject(
      violation,
    );
  });
});
