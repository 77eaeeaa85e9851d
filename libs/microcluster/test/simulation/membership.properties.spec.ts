/** Drives the real services of several members through random histories of joins, removals, crashes and lost messages. */
import * as fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { openFixtureSession } from '../../src/database/sql/sqlite-session.fixture.js';
import { generateKeyPair, type KeyPair } from '../../src/state/certificates/generate.js';
import { NAMES, SimulatedCluster, type Event, type KeyPairs } from './cluster.fixture.js';
import type { Outcome } from './scheduler.fixture.js';

/** More than a history normally needs. Beyond that, key pairs are reused. */
const PAIRS = 12;
/** `MEMBERSHIP_RUNS` sets how many histories are tried. */
const numRuns = Number(process.env['MEMBERSHIP_RUNS'] ?? 30);

let keyPairs: KeyPairs;

beforeAll(async () => {
  const made = new Map<string, KeyPair[]>();
  for (const name of [...NAMES, 'cluster']) {
    const pairs = Array.from({ length: PAIRS }, () => generateKeyPair({ commonName: name }));
    made.set(name, await Promise.all(pairs));
  }
  keyPairs = made;
});

const who = fc.nat(NAMES.length - 1);
const outcome = fc.oneof(
  { weight: 8, arbitrary: fc.constant<Outcome>('done') },
  { weight: 1, arbitrary: fc.constantFrom<Outcome>('failed', 'lost') },
);
const event: fc.Arbitrary<Event> = fc.oneof(
  {
    weight: 16,
    arbitrary: fc.record({ kind: fc.constant('step' as const), pick: fc.nat(20), outcome }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('join' as const), who }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('remove' as const),
      who,
      via: who,
      force: fc.boolean(),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constantFrom('crash' as const, 'start' as const), who }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('elect' as const), who }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('tick' as const) }) },
);
const history = fc.array(event, { maxLength: 80 });

/** Applies a history to a new cluster, lets it settle, and examines it. */
async function after(
  size: number,
  events: readonly Event[],
  examine: (cluster: SimulatedCluster) => Promise<void>,
): Promise<void> {
  const session = await openFixtureSession();
  try {
    const cluster = await SimulatedCluster.form(session, keyPairs, size);
    for (const happened of events) await cluster.apply(happened);
    await cluster.settle();
    await examine(cluster);
  } finally {
    await session.close();
  }
}

/** Expects that all three records list the same members, that each considers itself one, and that enough are voters. */
async function expectAgreement(cluster: SimulatedCluster): Promise<readonly string[]> {
  const { table, nodes, members, trusting, reserved, voters } = await cluster.records();
  expect({ nodes, members, trusting }).toEqual({
    nodes: table,
    members: table,
    trusting: Object.fromEntries(table.map((name) => [name, table])),
  });
  expect(reserved, 'orphaned token reservations').toEqual([]);
  expect(voters).toBe(table.length < 3 ? 1 : 3);
  expect(cluster.unfinished, 'operations that never end').toBe(0);
  return table;
}

describe('membership, through random histories', () => {
  it('converges in all three records, with as many voters as its size allows', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 4 }), history, (size, events) =>
        after(size, events, async (cluster) => {
          expect(await expectAgreement(cluster)).not.toHaveLength(0);
        }),
      ),
      { numRuns },
    );
  });

  it('allows joins and removals after any history', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 2, max: 4 }), history, (size, events) =>
        after(size, events, async (cluster) => {
          const before = await expectAgreement(cluster);
          for (const who of NAMES.keys()) await cluster.apply({ kind: 'join', who });
          await cluster.settle();
          expect(await expectAgreement(cluster)).toEqual(NAMES);
          const via = NAMES.findIndex((name) => before.includes(name));
          const leaving = (via + 1) % NAMES.length;
          await cluster.apply({ kind: 'remove', who: leaving, via, force: false });
          await cluster.settle();
          expect(await expectAgreement(cluster)).toEqual(
            NAMES.filter((_, index) => index !== leaving),
          );
        }),
      ),
      { numRuns: Math.ceil(numRuns / 3) },
    );
  });
});

describe('a fixed history', () => {
  const step: Event = { kind: 'step', pick: 0, outcome: 'done' };

  it('the leader is removed twice concurrently, and the second request must find the new leader', async () => {
    const twice: Event[] = [
      { kind: 'elect', who: 1 },
      { kind: 'remove', who: 1, via: 0, force: false },
      { kind: 'remove', who: 1, via: 0, force: false },
    ];
    await after(3, twice, async (cluster) => {
      expect(await expectAgreement(cluster)).toEqual(['m1', 'm3']);
    });
  });

  it('the leader that is being removed is re-elected before its successor acts', async () => {
    const handOver: Event[] = [
      { kind: 'remove', who: 0, via: 0, force: false },
      step,
      step,
      { kind: 'elect', who: 0 },
      step,
      step,
    ];
    await after(3, handOver, async (cluster) => {
      expect(await expectAgreement(cluster)).toEqual(['m2', 'm3']);
    });
  });
});
