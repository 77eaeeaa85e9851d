import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { VirtualCluster, type Chance } from './await-upgrade.fixture.js';
import { awaitUpgrade, RECHECK_MS } from './await-upgrade.js';
import { UpgradeNotices } from './upgrade-notices.js';

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

const NAMES = ['c1', 'c2', 'c3', 'c4', 'c5'];
const prompt: Chance = { delay: () => 10, arrives: () => true };
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

async function upgrade(cluster: VirtualCluster, name: string, release: number): Promise<void> {
  cluster.crash(name);
  cluster.start(name, release);
  await pass(1_000);
}

describe('a cluster of three', () => {
  it('continues with the new release as soon as its last member is upgraded', async () => {
    const cluster = new VirtualCluster(['c1', 'c2', 'c3'], prompt);
    await upgrade(cluster, 'c1', 2);
    await upgrade(cluster, 'c2', 2);
    expect(cluster.members.map((name) => cluster.stateOf(name))).toEqual([
      'waiting',
      'waiting',
      'ready',
    ]);
    expect(cluster.schema).toBe(1);

    await upgrade(cluster, 'c3', 2);
    expect(cluster.members.map((name) => cluster.stateOf(name))).toEqual(Array(3).fill('ready'));
    expect(cluster.schema).toBe(2);
    expect(cluster.violations).toEqual([]);
  });

  it('continues at the next check if the notice is lost', async () => {
    const cluster = new VirtualCluster(['c1', 'c2'], { ...prompt, arrives: () => false });
    await upgrade(cluster, 'c1', 2);
    await upgrade(cluster, 'c2', 2);
    expect(cluster.stateOf('c1')).toBe('waiting');
    await pass(RECHECK_MS);
    expect(cluster.stateOf('c1')).toBe('ready');
  });

  it('continues when its last old member is lost and removed, although no member is serving', async () => {
    const cluster = new VirtualCluster(['c1', 'c2', 'c3'], prompt);
    await upgrade(cluster, 'c1', 2);
    await upgrade(cluster, 'c2', 2);
    cluster.crash('c3');
    expect(cluster.removeByForce('c2')).toBe(false);
    expect(cluster.removeByForce('c3')).toBe(true);
    await pass(1_000);
    expect(cluster.members.map((name) => cluster.stateOf(name))).toEqual(['ready', 'ready']);
  });

  it('rejects an old release, and does not wait for it afterwards', async () => {
    const cluster = new VirtualCluster(['c1', 'c2', 'c3'], prompt);
    for (const name of cluster.members) await upgrade(cluster, name, 2);
    await upgrade(cluster, 'c3', 1);
    expect(cluster.stateOf('c3')).toBe('down');
    await upgrade(cluster, 'c2', 2);
    expect(cluster.stateOf('c2')).toBe('ready');
  });
});

describe("a member whose release matches the database's schema", () => {
  it('starts and serves while others wait with a newer one', async () => {
    const cluster = new VirtualCluster(['c1', 'c2', 'c3'], prompt);
    await upgrade(cluster, 'c1', 2);
    await upgrade(cluster, 'c2', 1);
    await upgrade(cluster, 'c1', 1);
    expect(cluster.members.map((name) => cluster.stateOf(name))).toEqual(Array(3).fill('ready'));
  });

  it('blocks a migration that another member was about to apply', async () => {
    const cluster = new VirtualCluster(['c1', 'c2', 'c3'], prompt);
    await upgrade(cluster, 'c1', 2);
    await upgrade(cluster, 'c2', 2);
    cluster.crash('c3');
    cluster.start('c3', 2);
    // Meanwhile c3 compares, and finds that all members have recorded the new release.
    await pass(5);
    cluster.crash('c1');
    cluster.start('c1', 1);
    await pass(1_000);
    expect(cluster.violations).toEqual([]);
    expect([cluster.schema, cluster.stateOf('c1'), cluster.stateOf('c3')]).toEqual([
      1,
      'ready',
      'waiting',
    ]);
  });

  it('starts and serves after the migrations have failed on all members', async () => {
    const cluster = new VirtualCluster(['c1', 'c2', 'c3'], prompt);
    cluster.broken = 2;
    for (const name of cluster.members) await upgrade(cluster, name, 2);
    await pass(RECHECK_MS);
    expect(cluster.members.map((name) => cluster.stateOf(name))).toEqual(Array(3).fill('down'));

    await upgrade(cluster, 'c1', 1);
    expect(cluster.stateOf('c1')).toBe('ready');
    for (const name of ['c2', 'c3']) await upgrade(cluster, name, 1);
    cluster.broken = undefined;
    for (const name of cluster.members) await upgrade(cluster, name, 2);
    expect(cluster.members.map((name) => cluster.stateOf(name))).toEqual(Array(3).fill('ready'));
    expect(cluster.violations).toEqual([]);
  });
});

describe('a member that gets a notice during a check', () => {
  it('checks again immediately', async () => {
    const notices = new UpgradeNotices();
    const blockers = [['c2'], []];
    const compare = async () => {
      const blockedBy = blockers.shift() ?? [];
      if (blockedBy.length > 0) notices.notify();
      return blockedBy;
    };
    const seen: unknown[] = [];
    const steps = { compare, update: () => Promise.resolve(true) };
    await awaitUpgrade(steps, notices, new AbortController().signal, (names) => seen.push(names));
    expect(seen).toEqual([['c2']]);
  });
});

describe('a joiner of the old release', () => {
  it('is waited for once its join is complete, before any round has given it a role', async () => {
    const cluster = new VirtualCluster(['c1', 'c2'], prompt);
    cluster.join('c3', 1);
    await pass(1_000);
    await upgrade(cluster, 'c1', 2);
    await upgrade(cluster, 'c2', 2);
    expect(cluster.members.map((name) => cluster.stateOf(name))).toEqual([
      'waiting',
      'waiting',
      'ready',
    ]);
    expect(cluster.violations).toEqual([]);
  });

  it('does not block an upgrade while it is half-joined, and then fails its join', async () => {
    const cluster = new VirtualCluster(['c1', 'c2'], prompt);
    cluster.join('c3', 1);
    for (const name of ['c1', 'c2']) {
      cluster.crash(name);
      cluster.start(name, 2);
    }
    await pass(1_000);
    expect(cluster.members.map((name) => cluster.stateOf(name))).toEqual([
      'ready',
      'ready',
      'down',
    ]);
    expect(cluster.violations).toEqual([]);
  });
});

describe('marked migrations', () => {
  const three = (kinds, isFirstLegacy = false) =>
    new VirtualCluster(['c1', 'c2', 'c3'], prompt, ['unmarked', ...kinds], isFirstLegacy);

  it('expand with the first member, and contract after the last', async () => {
    const cluster = three(['expand', 'contract']);
    const schemas = [];
    for (const [name, release] of [
      ['c1', 3],
      ['c2', 3],
      ['c2', 1],
      ['c2', 3],
      ['c3', 3],
    ]) {
      await upgrade(cluster, name, release);
      cluster.contract('c1');
      await pass(1_000);
      expect(cluster.members.map((member) => cluster.stateOf(member))).toEqual(
        Array(3).fill('ready'),
      );
      schemas.push(cluster.schema);
    }
    expect(schemas).toEqual([2, 2, 2, 2, 3]);
    await upgrade(cluster, 'c1', 2);
    expect(cluster.stateOf('c1')).toBe('down');
  });

  it.each([
    [['contract', 'expand'], false],
    [['expand', 'unmarked'], false],
    [['expand', 'expand'], true],
  ])('%j wait, and admit no joiner (legacy members: %s)', async (kinds, isFirstLegacy) => {
    const cluster = three(kinds, isFirstLegacy);
    await upgrade(cluster, 'c1', 3);
    cluster.join('c4', 1);
    cluster.join('c5', 3);
    expect([cluster.stateOf('c1'), cluster.schema, cluster.members.length]).toEqual([
      'waiting',
      1,
      3,
    ]);
  });
});

type Step =
  | { readonly kind: 'start' | 'join' | 'upgrade'; readonly name: string; readonly release: number }
  | { readonly kind: 'crash' | 'remove' | 'contract'; readonly name: string }
  | { readonly kind: 'pass'; readonly ms: number };

const name = fc.constantFrom(...NAMES);
const release = fc.integer({ min: 1, max: 3 });
const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ kind: fc.constantFrom('start' as const, 'join' as const), name, release }),
  fc.record({ kind: fc.constant('upgrade' as const), name, release: fc.constantFrom(2, 2, 2, 3) }),
  fc.record({
    kind: fc.constantFrom('crash' as const, 'remove' as const, 'contract' as const),
    name,
  }),
  fc.record({ kind: fc.constant('pass' as const), ms: fc.integer({ min: 1, max: 40_000 }) }),
);

function apply(cluster: VirtualCluster, happened: Step): void | Promise<unknown> {
  switch (happened.kind) {
    case 'start':
      return cluster.start(happened.name, happened.release);
    case 'upgrade':
      return upgrade(cluster, happened.name, happened.release);
    case 'join':
      return cluster.join(happened.name, happened.release);
    case 'crash':
      return cluster.crash(happened.name);
    case 'contract':
      return cluster.contract(happened.name);
    case 'remove':
      cluster.removeByForce(happened.name);
      return undefined;
    case 'pass':
      return pass(happened.ms);
  }
}

describe('any number of members with any releases, started, killed and removed in any order', () => {
  const history = fc.array(step, { maxLength: 40 });
  const delays = fc.array(fc.integer({ min: 0, max: 5_000 }), { minLength: 1, maxLength: 20 });
  const notices = fc.array(fc.boolean(), { minLength: 1, maxLength: 20 });
  /** The members that are upgraded in the end. The others are lost. */
  const survivors = fc.subarray(NAMES, { minLength: 1 });

  const kind = fc.constantFrom('unmarked', 'expand', 'contract');
  const marks = fc.tuple(fc.tuple(fc.constant('unmarked'), kind, kind), fc.boolean());

  it('never serve on a schema that their release does not support, and never get stuck', async () => {
    await fc.assert(
      fc.property(
        history,
        delays,
        notices,
        survivors,
        marks,
        async (steps, ms, arrive, kept, marked) => {
          vi.clearAllTimers();
          const cluster = new VirtualCluster(
            ['c1', 'c2', 'c3'],
            {
              delay: cycle(ms),
              arrives: cycle(arrive),
            },
            ...marked,
          );
          for (const happened of steps) await apply(cluster, happened);
          expect(cluster.violations).toEqual([]);
          await finish(cluster, kept);

          expect(cluster.violations).toEqual([]);
          const left = cluster.members.filter((member) => cluster.stateOf(member) !== 'down');
          expect(
            left.map((member) => [member, cluster.stateOf(member), cluster.releaseOf(member)]),
          ).toEqual(left.map((member) => [member, 'ready', 3]));
          expect(left.length).toBeGreaterThan(0);
          expect(cluster.schema).toBe(3);
        },
      ),
      { numRuns: 1_000 },
    );
  });

  it("can all return to the oldest release that supports the database's schema", async () => {
    await fc.assert(
      fc.property(history, delays, notices, marks, async (steps, ms, arrive, marked) => {
        vi.clearAllTimers();
        const cluster = new VirtualCluster(
          ['c1', 'c2', 'c3'],
          {
            delay: cycle(ms),
            arrives: cycle(arrive),
          },
          ...marked,
        );
        cluster.broken = 3;
        for (const happened of steps) await apply(cluster, happened);
        for (const one of cluster.members) cluster.crash(one);
        const oldest = [1, 2, 3].find((candidate) => cluster.supports(candidate));
        for (const one of cluster.members) cluster.start(one, oldest);
        await pass(2 * RECHECK_MS + 60_000);
        expect(cluster.violations).toEqual([]);
        const states = cluster.members.map((member) => cluster.stateOf(member));
        expect(states).toEqual(states.map(() => 'ready'));
      }),
      { numRuns: 400 },
    );
  });
});

/** The operator's remedy: upgrade the surviving members, and remove the others by force. */
async function finish(cluster: VirtualCluster, kept: readonly string[]): Promise<void> {
  const [first] = cluster.members;
  const upgraded = cluster.members.filter((member) => kept.includes(member) || member === first);
  const lost = cluster.members.filter((member) => !upgraded.includes(member));
  for (const one of lost) cluster.crash(one);
  for (const one of upgraded) {
    if (cluster.releaseOf(one) !== 3) cluster.crash(one);
    cluster.start(one, 3);
  }
  await pass(60_000);
  for (const one of lost) cluster.removeByForce(one);
  await pass(2 * RECHECK_MS + 60_000);
  // A serving leader also removes the rows of failed joins.
  for (const one of lost) cluster.removeByForce(one);
  for (const one of upgraded) cluster.contract(one);
  await pass(60_000);
}

/** Returns the values in turn, and then starts over. */
function cycle<T>(values: readonly T[]): () => T {
  let at = 0;
  return () => {
    const value = values[at % values.length];
    at += 1;
    if (value === undefined) throw new Error('there are no values');
    return value;
  };
}
