/** One measurement of a queue. Each returns figures (see statistics.mjs), in which a failure is a job that ran twice. */
import { setTimeout as sleep } from 'node:timers/promises';
import { startCountingWithChildren } from './cpu-time.mjs';
import { now } from './queue-load.mjs';
import { summarize } from './statistics.mjs';

const DRAIN_TIMEOUT_MS = 120_000;
const POLL_MS = 10;

/** Completes a backlog of `count` jobs. The latencies count from the moment that the workers resume. */
export async function drainBacklog(subject, name, count) {
  await callAll(subject, 'pause', name);
  await subject.children[0].call('fill', name, count);
  return measure(subject, name, async () => {
    await callAll(subject, 'resume', name);
    return count;
  });
}

/** Adds `count` jobs, and measures the start of as many. A larger backlog therefore stays, and the queue ends paused. */
export async function workOnBacklog(subject, name, count) {
  await callAll(subject, 'pause', name);
  await subject.children[0].call('fill', name, count);
  await takeRecords(subject);
  const cpuTime = startCountingWithChildren(subject.pids);
  const began = now();
  await callAll(subject, 'resume', name);
  await untilCompleted(subject, name, count, { drains: false });
  const { started } = await takeRecords(subject);
  const figures = summarize(
    started.map(([, at]) => at - began),
    now() - began,
    0,
    cpuTime(),
  );
  await callAll(subject, 'pause', name);
  return figures;
}

/** Completes the jobs that `producers` in each process add within `durationMs`. */
export function addAndComplete(subject, name, { producers, durationMs }) {
  return measure(subject, name, async () => {
    const counts = await callAll(subject, 'produce', name, producers, durationMs);
    // Otherwise a short measurement would include up to one polling interval without any work.
    await callAll(subject, 'wake', name);
    return sum(counts);
  });
}

/** @returns {Promise<number>} the milliseconds from the call of `add()` in process `from` to the start of the handler */
export async function startLatency(subject, name, from) {
  await subject.children[from].call('add', name);
  await untilCompleted(subject, name, 1);
  const { added, started } = await takeRecords(subject);
  const [[id, startedAt]] = started;
  return startedAt - added.get(id);
}

/** @param {() => Promise<number>} load returns the number of jobs */
async function measure(subject, name, load) {
  const cpuTime = startCountingWithChildren(subject.pids);
  const began = now();
  const count = await load();
  await untilCompleted(subject, name, count);
  const [elapsedMs, cpuMicros] = [now() - began, cpuTime()];
  const { added, started } = await takeRecords(subject);
  await subject.children[0].call('reset', name);
  const latencies = [...new Map(started)].map(([id, at]) => at - (added.get(id) ?? began));
  if (latencies.length !== count) {
    throw new Error(`The queue ${name} completed ${count} jobs, but started ${latencies.length}`);
  }
  return summarize(latencies, elapsedMs, started.length - count, cpuMicros);
}

/** Queries the database only after all jobs have started, so that polling does not slow it down. */
async function untilCompleted(subject, name, count, { drains = true } = {}) {
  const deadline = now() + DRAIN_TIMEOUT_MS;
  for (;;) {
    await sleep(POLL_MS);
    const started = sum(await callAll(subject, 'countStarted'));
    if (started >= count && (!drains || (await subject.children[0].call('isDrained', name))))
      return;
    if (now() > deadline) {
      throw new Error(
        `The queue ${name} did not finish within ${DRAIN_TIMEOUT_MS / 1000} s. It started ${started} of ${count} jobs`,
      );
    }
  }
}

async function takeRecords(subject) {
  const records = await callAll(subject, 'takeRecords');
  return {
    added: new Map(records.flatMap(({ added }) => added)),
    started: records.flatMap(({ started }) => started),
  };
}

function callAll({ children }, name, ...args) {
  return Promise.all(children.map((child) => child.call(name, ...args)));
}

function sum(numbers) {
  return numbers.reduce((a, b) => a + b, 0);
}
