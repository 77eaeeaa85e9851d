import { beforeEach, describe, expect, it } from 'vitest';
import type { RuntimeRound } from '../../database/engine/database-runtime.js';
import { databaseStatus, type LifecycleState } from '../member/lifecycle.js';
import { HeartbeatScheduler } from './heartbeat-scheduler.js';

const ADDRESS = '10.0.0.1:8443';

let happened: string[];
let warnings: object[];
let state: LifecycleState;
let failure: Error | undefined;
let round: (round: RuntimeRound) => Promise<void>;

/** Returns a function that records its call, and rejects if the test has set `failure`. */
function step<Result>(name: string, result: Result): () => Promise<Result> {
  return () => {
    happened.push(name);
    return failure === undefined ? Promise.resolve(result) : Promise.reject(failure);
  };
}

function makeRounds(): HeartbeatScheduler {
  return new HeartbeatScheduler({
    identity: { address: ADDRESS },
    daemon: {
      databaseStatus: () => databaseStatus(state),
      isShuttingDown: () => state.name === 'stopping',
      signal: new AbortController().signal,
    },
    runtime: {
      onRound: (listener) => {
        round = listener;
      },
    },
    heartbeats: {
      beginRound: step('send heartbeats', 'done'),
      checkMissedHeartbeats: step('miss heartbeats', undefined),
    },
    watch: { recordRound: () => happened.push('note roles') },
    observer: { poll: () => happened.push('report events') },
    reaper: {
      check: () => {
        happened.push('reap');
        return Promise.resolve();
      },
    },
    logger: { warn: (event: object) => warnings.push(event) },
  });
}

beforeEach(() => {
  happened = [];
  warnings = [];
  state = { name: 'ready' };
  failure = undefined;
  makeRounds();
});

const run = (isLeader: boolean) => round({ isLeader, leader: ADDRESS, members: [] });

describe('a round of role checks', () => {
  it('makes the leader send heartbeats, then reap failed joins', async () => {
    await run(true);
    expect(happened).toEqual(['note roles', 'send heartbeats', 'report events', 'reap']);
  });

  it('makes followers check for missed heartbeats', async () => {
    await run(false);
    expect(happened).toEqual(['note roles', 'miss heartbeats', 'report events']);
  });

  it('does not touch the tables while the member waits for an upgrade', async () => {
    state = { name: 'waiting', blockedBy: ['c2'] };
    await run(true);
    expect(happened).toEqual(['note roles', 'report events']);
  });

  it.each([
    [true, 'heartbeat-round-failed'],
    [false, 'trust-not-refreshed'],
  ])('continues if the heartbeats fail; leader: %s', async (isLeader, event) => {
    failure = new Error('no leader');
    await run(isLeader);
    expect(warnings).toEqual([{ event, error: failure }]);
    expect(happened).toContain('report events');
  });

  it('does not log a round that a shutdown interrupted', async () => {
    failure = new Error('closing');
    const running = run(true);
    state = { name: 'stopping' };
    await running;
    expect(warnings).toEqual([]);
  });
});
