/** For any history, the events between two observations are accurate and complete. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { PENDING } from '../../database/tables/members-table.js';
import { zeroTime } from '../../protocol/time.js';
import {
  decideEvents,
  type ClusterView,
  type Observation,
  type ObservedRow,
} from './decide-events.js';
import type { EventDraft } from './event-log.js';

const INTERVAL = 10_000;
const at = (round: number) => new Date(1_700_000_000_000 + round * INTERVAL);
const addressOf = (name: string) => `10.0.0.${name.slice(1)}:8443`;

/** A healthy voter that responded to the heartbeat in `round`. */
function row(name: string, round: number, differences: Partial<ObservedRow> = {}): ObservedRow {
  return {
    id: Number(name.slice(1)),
    name,
    address: addressOf(name),
    role: 'voter',
    heartbeat: at(round),
    schemaInternal: 6,
    schemaExternal: 1,
    fingerprint: `print-${name}`,
    ...differences,
  };
}

function observe(
  round: number,
  rows: readonly ObservedRow[] | undefined,
  differences: Partial<Observation> = {},
): Observation {
  return {
    time: at(round),
    self: 'm1',
    intervalMs: INTERVAL,
    leader: addressOf('m1'),
    roles: new Map(),
    rows,
    ...differences,
  };
}

/** The events of a sequence of observations. The first one is the baseline. */
function eventsOf(...polls: readonly Observation[]): EventDraft[] {
  let view: ClusterView | undefined;
  return polls.flatMap((observation) => {
    const outcome = decideEvents(view, observation);
    view = outcome.view;
    return outcome.events;
  });
}

const brief = (events: readonly EventDraft[]) => events.map(({ type, member }) => [type, member]);

it('reports a new address once, and not as a new member', () => {
  const moved = [row('m1', 1), row('m2', 1, { address: 'm2.example.com:8443' })];
  const events = eventsOf(
    observe(1, [row('m1', 1), row('m2', 1)]),
    observe(1, moved),
    observe(1, moved),
  );
  expect(events).toMatchObject([
    { type: 'address-changed', member: 'm2', from: '10.0.0.2:8443', to: 'm2.example.com:8443' },
  ]);
});

describe('the first observation', () => {
  it('produces no events', () => {
    const rows = [row('m1', 9), row('m2', 1), row('m3', 9, { role: 'spare' })];
    expect(eventsOf(observe(9, rows))).toEqual([]);
  });

  it('after a bootstrap does not report the member itself as joining', () => {
    const bootstrapped = row('m1', 0, { role: PENDING, heartbeat: zeroTime() });
    expect(eventsOf(observe(0, [bootstrapped]), observe(1, [row('m1', 1)]))).toEqual([]);
  });

  it('waits for the member table', () => {
    expect(decideEvents(undefined, observe(1, undefined)).view).toBeUndefined();
    expect(eventsOf(observe(1, undefined), observe(2, [row('m1', 2)]))).toEqual([]);
  });

  it('marks a member that missed two rounds as offline, and reports only its return', () => {
    const silent = row('m2', 1);
    const polls = [2, 3, 4].map((round) => observe(round + 1, [row('m1', round + 1), silent]));
    expect(eventsOf(...polls)).toEqual([]);
    expect(brief(eventsOf(...polls, observe(6, [row('m1', 6), row('m2', 6)])))).toEqual([
      ['member-online', 'm2'],
    ]);
  });
});

describe('membership', () => {
  const two = [row('m1', 1), row('m2', 1)];

  it('reports members that join and leave', () => {
    expect(eventsOf(observe(1, two), observe(2, [row('m1', 2), row('m3', 2)]))).toEqual([
      { type: 'member-left', time: at(2), member: 'm2', address: addressOf('m2'), role: 'voter' },
      { type: 'member-joined', time: at(2), member: 'm3', address: addressOf('m3'), role: 'voter' },
    ]);
  });

  it('distinguishes a member from a later one with the same name', () => {
    const again = row('m2', 2, { id: 7, role: 'spare' });
    expect(brief(eventsOf(observe(1, two), observe(2, [row('m1', 2), again])))).toEqual([
      ['member-left', 'm2'],
      ['member-joined', 'm2'],
    ]);
  });

  it('reports a joining member after its first heartbeat, and not if its join is rolled back', () => {
    const joining = row('m3', 2, { role: PENDING, heartbeat: zeroTime() });
    const roles = new Map([[addressOf('m3'), 'spare']]);
    const admitted = observe(2, [...two, joining], { roles });
    expect(eventsOf(observe(1, two), admitted, observe(3, two))).toEqual([]);
    const done = observe(3, [...two, { ...joining, heartbeat: at(2) }], { roles });
    expect(eventsOf(observe(1, two), admitted, done)).toMatchObject([
      { type: 'member-joined', member: 'm3', role: 'spare' },
    ]);
  });
});

describe('roles', () => {
  it('come from the leader, before the table has them', () => {
    const rows = [row('m1', 1), row('m2', 1, { role: 'spare' })];
    const roles = new Map([[addressOf('m2'), 'stand-by']]);
    expect(eventsOf(observe(1, rows), observe(2, rows, { roles }))).toMatchObject([
      { type: 'role-changed', member: 'm2', from: 'spare', to: 'stand-by' },
    ]);
  });

  it('do not change while they are unknown', () => {
    const known = observe(1, [row('m1', 1), row('m2', 1)]);
    const unknown = observe(2, [row('m1', 1), row('m2', 1, { role: '' })]);
    expect(eventsOf(known, unknown, known)).toEqual([]);
  });
});

describe('the leader', () => {
  const rows = [row('m1', 1), row('m2', 1)];

  it('is reported when it is lost and when a new one is elected', () => {
    const lost = observe(2, undefined, { leader: undefined, roles: undefined });
    const found = observe(3, rows, { leader: addressOf('m2') });
    expect(eventsOf(observe(1, rows), lost, lost, found)).toEqual([
      { type: 'leader-changed', time: at(2), member: 'm1', from: 'm1', to: null },
      { type: 'leader-changed', time: at(3), member: 'm2', from: null, to: 'm2' },
    ]);
  });
});

describe('heartbeats', () => {
  const healthy = (round: number) => observe(round, [row('m1', round), row('m2', round)]);
  const silent = (round: number) => observe(round, [row('m1', round), row('m2', 1)]);

  it('mark a member offline once after two missed rounds, and online when it responds', () => {
    expect(brief(eventsOf(healthy(1), silent(2)))).toEqual([]);
    expect(eventsOf(healthy(1), silent(2), silent(3), silent(4), healthy(5))).toEqual([
      { type: 'member-offline', time: at(3), member: 'm2', last_heartbeat: at(1) },
      { type: 'member-online', time: at(5), member: 'm2', last_heartbeat: at(5) },
    ]);
  });

  it('are counted in rounds, not in polls or elapsed time', () => {
    expect(eventsOf(healthy(1), silent(2), silent(2), silent(2))).toEqual([]);
    const pause = observe(60, undefined, { leader: undefined, roles: undefined });
    const events = eventsOf(healthy(1), pause, healthy(1), healthy(61));
    expect(brief(events).map(([type]) => type)).toEqual(['leader-changed', 'leader-changed']);
  });

  it('from a leader with a different clock mark no healthy member offline', () => {
    const behind = (round: number) =>
      observe(round, [row('m1', 100), row('m2', round)], { leader: addressOf('m2') });
    const before = observe(100, [row('m1', 100), row('m2', 100)]);
    // m1 was the leader with a clock far ahead, and crashed. Only m1 goes offline, after two of m2's rounds.
    expect(brief(eventsOf(before, behind(2), behind(3)))).toEqual([
      ['leader-changed', 'm2'],
      ['member-offline', 'm1'],
    ]);
  });
});

describe('versions and certificates', () => {
  it("report another member's upgrade, and leave this member's to the schema gate", () => {
    const before = observe(1, [row('m1', 1), row('m2', 1)]);
    const after = [row('m1', 1, { schemaExternal: 2 }), row('m2', 1, { schemaExternal: 2 })];
    expect(eventsOf(before, observe(2, after))).toEqual([
      {
        type: 'schema-upgraded',
        time: at(2),
        member: 'm2',
        from: { internal: 6, external: 1 },
        to: { internal: 6, external: 2 },
      },
    ]);
  });

  it("report a member's rotated certificate", () => {
    const after = row('m2', 1, { fingerprint: 'other' });
    expect(eventsOf(observe(1, [row('m2', 1)]), observe(2, [after]))).toMatchObject([
      { type: 'certificate-updated', member: 'm2', from: 'print-m2', to: 'other' },
    ]);
  });
});

describe('any history', () => {
  const member = fc.record({
    present: fc.boolean(),
    id: fc.integer({ min: 1, max: 3 }),
    role: fc.constantFrom('voter', 'stand-by', 'spare', '', PENDING),
    responds: fc.boolean(),
    schemaExternal: fc.integer({ min: 1, max: 3 }),
    fingerprint: fc.constantFrom('a', 'b'),
  });
  const moment = fc.record({
    m2: member,
    m3: member,
    leader: fc.constantFrom('m1', 'm2', undefined),
    readable: fc.boolean(),
  });
  type Moment = typeof moment extends fc.Arbitrary<infer T> ? T : never;

  /**
   * Turns generated moments into observations. Members that respond get the round's time, and the others keep theirs.
   */
  function observationsOf(moments: readonly Moment[]): Observation[] {
    const heartbeats = new Map<string, Date>();
    return moments.map((now, round) => {
      const others = (['m2', 'm3'] as const).flatMap((name) => {
        const { present, responds, id, ...rest } = now[name];
        if (!present) return [];
        if (responds || name === now.leader) heartbeats.set(name, at(round));
        const heartbeat = heartbeats.get(name) ?? zeroTime();
        return [row(name, round, { ...rest, id: id * 10 + Number(name[1]), heartbeat })];
      });
      const { leader, readable } = now;
      return observe(round, readable ? [row('m1', round), ...others] : undefined, {
        leader: leader && addressOf(leader),
        self: 'm1',
      });
    });
  }

  /**
   * Applies the events to the first view, as a subscriber would.
   *
   * @throws Error if an event contradicts the state before it
   */
  function replay(first: ClusterView, events: readonly EventDraft[]) {
    const members = new Map([...first.members].map(([name, known]) => [name, stateOf(known)]));
    let leader = first.leader?.name;
    for (const event of events) {
      const state = members.get(event.member);
      const must = (holds: boolean) => {
        if (!holds) throw new Error(`${JSON.stringify(event)} after ${JSON.stringify(state)}`);
      };
      switch (event.type) {
        case 'member-joined':
          must(state === undefined);
          members.set(event.member, { role: event.role, online: true });
          break;
        case 'member-left':
          must(state !== undefined);
          members.delete(event.member);
          break;
        case 'role-changed':
          // No event is emitted when an initially unknown role becomes known.
          must(state?.role === '' || state?.role === event.from);
          must(event.to !== event.from);
          members.set(event.member, { role: event.to, online: state?.online === true });
          break;
        case 'member-offline':
        case 'member-online': {
          const online = event.type === 'member-online';
          must(state?.online === !online);
          members.set(event.member, { role: state?.role ?? '', online });
          break;
        }
        case 'leader-changed':
          must(event.from === (leader ?? null) && event.to !== event.from);
          leader = event.to ?? undefined;
          break;
        case 'schema-upgraded':
        case 'certificate-updated':
          must(JSON.stringify(event.to) !== JSON.stringify(event.from));
      }
    }
    return { leader, members };
  }

  const stateOf = ({ role, online }: { role: string; online: boolean }) => ({ role, online });

  it('can be replayed: the first view plus the events equals the last view', async () => {
    await fc.assert(
      fc.property(fc.array(moment, { maxLength: 20 }), (moments) => {
        let first: ClusterView | undefined;
        let last: ClusterView | undefined;
        const events: EventDraft[] = [];
        for (const observation of observationsOf(moments)) {
          const outcome = decideEvents(last, observation);
          last = outcome.view;
          first ??= last;
          events.push(...outcome.events);
        }
        if (first === undefined || last === undefined) return;
        const received = replay(first, events);
        expect(received.leader).toBe(last.leader?.name);
        expect([...received.members.keys()].sort()).toEqual([...last.members.keys()].sort());
        for (const [name, known] of last.members) {
          expect(received.members.get(name)?.online).toBe(known.online);
          const replayedRole = received.members.get(name)?.role;
          expect(['', known.role]).toContain(replayedRole);
        }
      }),
    );
  });

  it('produces no events for a repeated observation', async () => {
    await fc.assert(
      fc.property(fc.array(moment, { minLength: 1, maxLength: 10 }), (moments) => {
        const polls = observationsOf(moments);
        const once = eventsOf(...polls);
        const twice = eventsOf(...polls.flatMap((observation) => [observation, observation]));
        expect(twice).toEqual(once);
      }),
    );
  });
});
