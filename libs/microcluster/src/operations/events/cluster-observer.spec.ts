/** When the observer polls, and how it handles failed polls. */
import { describe, expect, it } from 'vitest';
import { ClusterObserver, type ObserverDeps } from './cluster-observer.js';
import type { ObservedRow } from './decide-events.js';
import { EventLog } from './event-log.js';

/** A fake cluster that tests can modify, and an observer of it. */
function observed(differences: Partial<ObserverDeps> = {}) {
  const cluster = {
    state: 'open' as ReturnType<ObserverDeps['memberStatus']>,
    leader: '10.0.0.1:1' as string | undefined,
    names: ['m1', 'm2'],
    polls: 0,
  };
  const row = (name: string): ObservedRow => ({
    id: Number(name.slice(1)),
    name,
    address: `10.0.0.${name.slice(1)}:1`,
    role: 'voter',
    heartbeat: new Date(0),
    schemaInternal: 6,
    schemaExternal: 0,
    fingerprint: name,
  });
  const log = new EventLog();
  const events: string[] = [];
  log.onEvent(({ type, member }) => events.push(`${type} ${member}`));
  const observer = new ClusterObserver({
    intervalMs: 20,
    self: () => 'm1',
    memberStatus: () => cluster.state,
    replication: async () => ({ leader: cluster.leader, members: [] }),
    rows: async () => {
      cluster.polls += 1;
      return cluster.names.map(row);
    },
    now: () => new Date(0),
    log,
    logger: { debug: () => undefined },
    ...differences,
  });
  const poll = async () => {
    observer.poll();
    await observer.settled();
  };
  return { observer, cluster, events, poll };
}

describe('ClusterObserver', () => {
  it('reports what has changed since its last poll', async () => {
    const { cluster, events, poll } = observed();
    await poll();
    cluster.names = ['m1', 'm3'];
    await poll();
    expect(events).toEqual(['member-left m2', 'member-joined m3']);
  });

  it('coalesces the requests that arrive during a poll into one more poll', async () => {
    const { observer, cluster } = observed();
    for (let notices = 0; notices < 10; notices += 1) observer.poll();
    await observer.settled();
    expect(cluster.polls).toBe(2);
  });

  it('polls on a timer', async () => {
    const { observer, cluster } = observed();
    observer.start();
    await expect.poll(() => cluster.polls).toBeGreaterThan(2);
    await observer.close();
  });

  it('reports nothing after a failed poll, and catches up at the next one', async () => {
    let fails = false;
    const { cluster, events, poll } = observed({
      replication: async () => {
        if (fails) throw new Error('no response');
        return { leader: '10.0.0.1:1', members: [] };
      },
    });
    await poll();
    cluster.names = ['m1'];
    fails = true;
    await poll();
    expect(events).toEqual([]);
    fails = false;
    await poll();
    expect(events).toEqual(['member-left m2']);
  });

  it('reports the loss of the leader without querying the database', async () => {
    const { cluster, events, poll } = observed();
    await poll();
    cluster.leader = undefined;
    await poll();
    expect(events).toEqual(['leader-changed m1']);
    expect(cluster.polls).toBe(1);
  });

  it('does not poll while the database is closed, and keeps its state', async () => {
    const { cluster, events, poll } = observed();
    await poll();
    cluster.state = 'closed';
    cluster.names = [];
    await poll();
    cluster.state = 'open';
    cluster.names = ['m1'];
    await poll();
    expect(events).toEqual(['member-left m2']);
  });

  it('starts from a new baseline after the member is reset', async () => {
    const { cluster, events, poll } = observed();
    await poll();
    cluster.state = 'uninitialized';
    await poll();
    cluster.state = 'open';
    cluster.names = ['m7'];
    await poll();
    expect(events).toEqual([]);
  });

  it('does nothing once it is closed', async () => {
    const { observer, cluster, poll } = observed();
    await observer.close();
    await poll();
    expect(cluster.polls).toBe(0);
  });
});
