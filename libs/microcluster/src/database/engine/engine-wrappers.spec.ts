/** What the wrappers of a daemon pass on to the engine. */
import { SqliteEngine, type SqlCallOptions } from '@microcluster/dqlite';
import { type Call, wrapEngine } from '@microcluster/dqlite/internal';
import { expect, it, onTestFinished } from 'vitest';
import type { Feature } from '../../settings/features.js';
import { type CallerEngines, callerEngines, guardedEngine } from './engine-wrappers.js';

const feature = { replaceRefusals: () => Promise.resolve(new Map()) } as unknown as Feature;

async function open(caller: keyof CallerEngines) {
  const calls: Call[] = [];
  const outcomes: string[] = [];
  const space = {
    hasSpace: true,
    requireSpace() {
      throw new Error('The disk is full');
    },
  };
  const recorded = wrapEngine(new SqliteEngine({ file: ':memory:' }), () => (call) => {
    calls.push(call);
    return call.next();
  });
  await recorded.open();
  onTestFinished(() => recorded.close());
  const engines = callerEngines(guardedEngine(recorded, { space }), [feature], (it) =>
    outcomes.push(`${it.kind} ${it.outcome}`),
  );
  return { engine: engines[caller], calls, outcomes, space };
}

it.each([
  ['application', undefined],
  ['framework', true],
  ['operator', true],
] as const)('passes on the options of every call of the %s', async (caller, priority) => {
  const { engine, calls } = await open(caller);
  const options: SqlCallOptions = { deadlineMs: 5_000, origins: [] };

  await engine.run('SELECT 1', [], options);
  await engine.batch([{ sql: 'SELECT 1', parameters: [] }], options);
  expect(await Array.fromAsync(engine.stream('SELECT ? AS a', [1], options))).toEqual([{ a: 1 }]);
  const connection = await engine.acquire(options);
  await connection.begin('deferred', options);
  await connection.run('SELECT 1', [], options);
  await connection.commit(options);
  await connection.release();

  expect(calls.map((it) => [it.method, it.options])).toEqual([
    ...['run', 'batch', 'stream', 'acquire'].map((it) => [it, { ...options, priority }]),
    ...['begin', 'run', 'commit'].map((it) => [it, options]),
    ['release', undefined],
  ]);
});

it('reports a write that the space guard rejects as failed', async () => {
  const { engine, outcomes, space } = await open('application');
  space.hasSpace = false;

  await expect(engine.run('CREATE TABLE t (a)')).rejects.toThrow('The disk is full');

  expect(outcomes).toEqual(['write failed']);
});

it.each([
  ['an ordinary write', 'INSERT', ['run', 'commit']],
  ['a write that the replace guard delays', 'REPLACE', []],
])('keeps %s before a commit that follows at once', async (_, verb, sentAtOnce) => {
  const { engine, calls } = await open('operator');
  await engine.run('CREATE TABLE t (a)');
  const connection = await engine.acquire({ write: true });
  await connection.begin('immediate');
  calls.length = 0;

  const sent = [connection.run(`${verb} INTO t VALUES (1)`), connection.commit()];
  expect(calls.map((it) => it.method)).toEqual(sentAtOnce);
  await Promise.all(sent);

  expect(calls.map((it) => it.method)).toEqual(['run', 'commit']);
  await connection.release();
});
