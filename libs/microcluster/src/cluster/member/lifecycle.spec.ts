import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  databaseStatus,
  nextState,
  type LifecycleEvent,
  type LifecycleState,
} from './lifecycle.js';

const event: fc.Arbitrary<LifecycleEvent> = fc.oneof(
  fc.constantFrom<LifecycleEvent>(
    { type: 'start' },
    { type: 'uninitialised' },
    { type: 'opened' },
    { type: 'reset' },
    { type: 'wiped' },
    { type: 'stop' },
    { type: 'stopped' },
  ),
  fc.record(
    { type: fc.constant('wait' as const), blockedBy: fc.array(fc.string()), failure: fc.string() },
    { requiredKeys: ['type', 'blockedBy'] },
  ),
);

function follow(events: readonly LifecycleEvent[]): LifecycleState[] {
  const states: LifecycleState[] = [{ name: 'not-initialised' }];
  let state: LifecycleState = { name: 'not-initialised' };
  for (const happened of events) {
    state = nextState(state, happened) ?? state;
    states.push(state);
  }
  return states;
}

describe('the lifecycle', () => {
  it('leads from a fresh start through bootstrap to ready and a graceful stop', () => {
    const names = follow([
      { type: 'start' },
      { type: 'opened' },
      { type: 'stop' },
      { type: 'stopped' },
    ]).map((state) => state.name);
    expect(names).toEqual(['not-initialised', 'starting', 'ready', 'stopping', 'offline']);
  });

  it('lets a member that was removed be bootstrapped or joined again', () => {
    const names = follow([
      { type: 'start' },
      { type: 'opened' },
      { type: 'reset' },
      { type: 'wiped' },
      { type: 'start' },
    ]).map((state) => state.name);
    expect(names.at(-1)).toBe('starting');
  });

  it('rejects a second bootstrap during or after the first', () => {
    expect(nextState({ name: 'starting' }, { type: 'start' })).toBeUndefined();
    expect(nextState({ name: 'ready' }, { type: 'start' })).toBeUndefined();
  });

  it('reports the database as open only in the ready state, after any history', async () => {
    await fc.assert(
      fc.property(fc.array(event, { maxLength: 40 }), (events) => {
        for (const state of follow(events)) {
          expect(databaseStatus(state).open).toBe(state.name === 'ready');
        }
      }),
    );
  });

  it('never leaves offline, and reaches it only through stopping', async () => {
    await fc.assert(
      fc.property(fc.array(event, { maxLength: 40 }), (events) => {
        const names = follow(events).map((state) => state.name);
        const firstOffline = names.indexOf('offline');
        const before = firstOffline === -1 ? names : names.slice(0, firstOffline);
        const after = names.slice(before.length);
        expect(after.every((name) => name === 'offline')).toBe(true);
        expect(after.length === 0 || before.at(-1) === 'stopping').toBe(true);
      }),
    );
  });

  it('reports how many members an upgrade still waits for', () => {
    expect(databaseStatus({ name: 'waiting', blockedBy: ['c2', 'c3'] }).text).toBe(
      'Database is waiting for an upgrade: 2 cluster members have not yet received the update',
    );
  });
});

it.each<LifecycleEvent>([
  { type: 'delay' },
  { type: 'wait', blockedBy: [] },
  { type: 'opened-to-hooks' },
])('keeps a member declared lost after the event $type', (late) => {
  const lost = nextState({ name: 'ready' }, { type: 'lost' });

  expect(nextState(lost, late)).toMatchObject({ isDeclaredLost: true });
});
