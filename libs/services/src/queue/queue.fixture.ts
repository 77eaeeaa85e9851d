import { ClusterEvents } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { expect } from 'vitest';
import { LeaseNotices } from '../leases/lease-notices.js';
import { deferred, startMember } from '../services.fixture.js';
import { ClusterQueueModule, JobHandler, JobQueue } from './index.js';

/** Starts a member whose handler for `work` records each attempt and then calls `handle`. */
export async function start(
  handle = (_job) => undefined,
  handlerOptions = {},
  options = {},
  providers = [],
) {
  const seen = [];
  @Injectable()
  class Worker {
    @JobHandler('work', { backoffMs: 1, ...handlerOptions })
    work(job) {
      seen.push(job);
      return handle(job);
    }
  }
  const member = await startMember({
    imports: [ClusterQueueModule.forRoot(options)],
    providers: [Worker, ...providers],
  });
  const queue = member.get(JobQueue);
  const until = (id, state) =>
    expect.poll(async () => (await queue.get(id))?.state, { interval: 10 }).toBe(state);
  const events = [];
  member.get(ClusterEvents).on('feature', ({ name }) => events.push(name));
  return Object.assign(member, {
    queue,
    events,
    seen,
    until,
    data: () => seen.map(({ data }) => data),
  });
}

/** Does what another member does when this one has stopped renewing its lease. */
export async function expireLease({ sql, get }) {
  const [{ token }] = await sql('SELECT token FROM cluster_leases');
  await sql('DELETE FROM cluster_leases');
  get(LeaseNotices).announce({ token, reason: 'expired' });
}

/** A handler that ignores its signal, and returns its job's data when the test calls `finish(data)`. */
export function manualHandler() {
  const pending = new Map();
  return {
    handle({ data }) {
      pending.set(data, deferred());
      return pending.get(data);
    },
    finish(data) {
      pending.get(data).resolve(data);
      pending.delete(data);
    },
    untilRunning: (...data) =>
      expect.poll(() => [...pending.keys()].toSorted(), { interval: 10 }).toEqual(data),
  };
}
