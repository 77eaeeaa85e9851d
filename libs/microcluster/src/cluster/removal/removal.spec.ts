/** Tests removals on the leader, with the real tables and a hook that hangs and ignores its signal. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { statusOf } from '../../errors/error-mapping.js';
import { addPending, openTables, type FixtureTables } from '../records/tables.fixture.js';
import { UpgradeNotices } from '../upgrade/upgrade-notices.js';
import { leaderOf } from './leader.fixture.js';
import { PendingResponses } from './pending-responses.js';
import { Removal } from './removal.js';

const LONG_MS = 60_000;
const HOSTS = [1, 2, 3];
const never = new Promise<never>(() => undefined);

let database: FixtureTables;
/** Stops the leader's daemon. */
let stop: AbortController;

beforeEach(async () => {
  database = await openTables();
  const { members } = database.tables;
  for (const host of HOSTS) await addPending({ members }, host);
  const rows = await members.list();
  await members.recordRound(rows.map(({ id }) => ({ id, role: 'voter', heartbeat: new Date() })));
  stop = new AbortController();
});
afterEach(async () => {
  stop.abort(new Error('the daemon stops'));
  await database.close();
});

/** Returns a function that removes a member on the leader `c1`, whose hook never finishes. Calls to peers succeed. */
function removals(requestMs: number, onHook: (signal: AbortSignal) => void = () => undefined) {
  const peers = {
    with: async () => never,
    callEach: async () => [],
    others: () => [],
    notify: async () => undefined,
  };
  const hooks = {
    run: (_name: string, { signal }: { readonly signal: AbortSignal }, ..._details: unknown[]) => {
      onHook(signal);
      return never;
    },
  };
  const leader = leaderOf(database, { hosts: HOSTS, peers, hooks, requestMs });
  const removal = new Removal({
    ...leader,
    peers,
    calls: Object.assign(leader.calls, {
      reach: async () => undefined,
      runPreRemove: async () => undefined,
      reset: async () => undefined,
    }),
    daemon: {
      signal: stop.signal,
      databaseStatus: () => ({ open: true, transactions: true, text: 'Database is online' }),
    },
    trust: { list: () => [] },
    upgrades: { blockers: () => [] },
    notices: new UpgradeNotices(),
    consistency: { require: async () => undefined },
    responses: new PendingResponses(),
  });
  return (name: string, { force = false, signal = new AbortController().signal } = {}) =>
    removal.remove({ name, address: undefined, force, signal, afterReply: () => undefined });
}

async function names(): Promise<readonly string[]> {
  return (await database.tables.members.list()).map(({ name }) => name);
}

describe('a removal whose hook hangs on the leader', () => {
  const stillRunning = [{ step: 'post-remove hook', reason: 'not reached: c1 (still running)' }];

  it('aborts the hook once its caller has left and the request timeout has passed', async () => {
    const signals: AbortSignal[] = [];
    const callers = [new AbortController(), new AbortController()];
    const remove = removals(50, (signal) => callers[signals.push(signal) - 1]?.abort());
    const [first, second] = await Promise.allSettled(
      ['c2', 'c3'].map((name, at) => remove(name, { signal: callers[at]?.signal })),
    );
    for (const outcome of [first, second]) {
      expect(outcome).toMatchObject({ value: stillRunning });
    }
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
    expect(await names()).toEqual(['c1']);
  });

  it.each([false, true])('completes while the hook keeps running (force: %s)', async (force) => {
    const signals: AbortSignal[] = [];
    const remove = removals(50, (signal) => signals.push(signal));
    expect(await remove('c2', { force })).toEqual(stillRunning);
    expect(await remove('c2')).toEqual([]);
    expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
  });

  it('is aborted when the daemon stops', async () => {
    const remove = removals(LONG_MS, () => stop.abort(new Error('the daemon stops')));
    await expect(remove('c2')).rejects.toThrow('the daemon stops');
  });
});

describe('a queued removal', () => {
  it('is aborted with its request, while a removal that has started continues', async () => {
    let hooked = (): void => undefined;
    const busy = new Promise<void>((resolve) => {
      hooked = resolve;
    });
    const remove = removals(LONG_MS, () => hooked());
    const begun = new AbortController();
    const first = remove('c2', { signal: begun.signal });
    const ended = first.then(
      () => 'ended',
      () => 'ended',
    );
    await busy;
    const waiting = new AbortController();
    const second = remove('c3', { signal: waiting.signal });
    const timeout = new DOMException('The time limit has passed', 'TimeoutError');
    begun.abort(timeout);
    waiting.abort(timeout);

    const reason: unknown = await second.catch((error: unknown) => error);

    expect(reason).toBe(timeout);
    expect(statusOf(reason)).toBe(503);
    expect(await Promise.race([ended, Promise.resolve('continues')])).toBe('continues');
    expect(await names()).toEqual(['c1', 'c3']);
    stop.abort(new Error('the daemon stops'));
    await expect(first).rejects.toThrow('the daemon stops');
  });
});
