/** The producers and the bookkeeping in each process of the queue benchmark. Both queues run the same code. */
import { serveCalls } from './remote-calls.mjs';

/**
 * @typedef {object} QueueAdapter
 * @property {(name: string) => Promise<string>} add adds one empty job, and returns its id
 * @property {(name: string, count: number) => Promise<void>} fill adds a backlog; this is not measured
 * @property {(name: string) => Promise<void>} pause
 * @property {(name: string) => Promise<void>} resume
 * @property {(name: string) => void} wake makes workers that wait for their next poll fetch now
 * @property {(name: string) => Promise<boolean>} isDrained whether the database lists every job as completed
 * @property {(name: string) => Promise<void>} reset prepares a drained queue for the next measurement
 */

/** Pairs of a job's id and a time. */
let added = [];
let started = [];

/** Milliseconds on the monotonic clock, which all processes of a machine share. */
export function now() {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** The body of every handler. */
export function recordStart({ id }) {
  started.push([id, now()]);
}

/** @param {QueueAdapter} adapter */
export function serveQueue(adapter) {
  const add = async (name) => {
    const began = now();
    added.push([await adapter.add(name), began]);
  };
  serveCalls({
    ...adapter,
    add,
    /** Each producer adds one job at a time. Returns the number of jobs. */
    async produce(name, producers, durationMs) {
      const end = now() + durationMs;
      const producer = async () => {
        while (now() < end) await add(name);
      };
      await Promise.all(Array.from({ length: producers }, producer));
      return added.length;
    },
    countStarted: () => started.length,
    takeRecords() {
      const records = { added, started };
      [added, started] = [[], []];
      return records;
    },
  });
}
