import { setImmediate as turn } from 'node:timers/promises';
import { beforeEach, expect, it } from 'vitest';
import { MAX_TICKS_PER_CALL_SITE, QueryBacklog } from './query-backlog.js';

let warnings: unknown[];
let backlog: QueryBacklog;
let isOpen: boolean;
let ran: string[];

beforeEach(() => {
  warnings = [];
  backlog = new QueryBacklog({ warn: (event) => warnings.push(event) });
  isOpen = false;
  ran = [];
});

async function query(name: string, signal?: AbortSignal): Promise<void> {
  const done = await backlog.wait(() => isOpen, signal);
  ran.push(name);
  done();
}

async function open(): Promise<void> {
  isOpen = true;
  backlog.resume();
  await turn();
}

it('resumes one query at a time, oldest first', async () => {
  const first = backlog.wait(() => isOpen);
  void query('second');
  void query('third');
  await open();
  expect(ran).toEqual([]);
  (await first)();
  await turn();
  expect(ran).toEqual(['second', 'third']);
});

it('skips a query that may not run yet', async () => {
  void backlog.wait(() => false);
  void query('later');
  await open();
  expect([ran, backlog.size]).toEqual([['later'], 1]);
});

it('removes a query whose signal aborts', async () => {
  const timeout = new AbortController();
  const aborted = query('aborted', timeout.signal);
  timeout.abort('too long');
  await expect(aborted).rejects.toBe('too long');
  await open();
  expect([ran, backlog.size]).toEqual([[], 0]);
});

it("drops a timer's excess ticks with one warning, and still accepts a consumer's job", async () => {
  for (let tick = 0; tick < MAX_TICKS_PER_CALL_SITE + 50; tick += 1) {
    await turn();
    void query('tick');
  }
  void query('job');
  await open();
  expect(ran).toEqual([...Array(MAX_TICKS_PER_CALL_SITE).fill('tick'), 'job']);
  expect(warnings).toEqual([
    { event: 'background-queries-dropped', callers: expect.arrayContaining([expect.any(String)]) },
  ]);
});

it('keeps any number of queries that start together', async () => {
  const all = Array.from({ length: MAX_TICKS_PER_CALL_SITE + 50 }, () => query('row'));
  await open();
  await Promise.all(all);
  expect(ran).toHaveLength(all.length);
});
