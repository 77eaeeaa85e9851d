import { EventEmitter, once } from 'node:events';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { TestApplication } from '../../module/application.fixture.js';
import { ClusterStatus } from './cluster-status.js';
import { MemberSurvey } from './member-survey.js';
import { ProblemHistory } from './problem-history.js';

type Log = (message: unknown) => void;

/** A member whose first background diagnosis has collected its facts, and waits for `finish()`. */
async function duringDiagnosis() {
  const logger = { log: vi.fn<Log>(), warn: vi.fn<Log>(), error: vi.fn<Log>() };
  const management = { address: 'http://127.0.0.1:0' };
  const member = await TestApplication.start({ management, logger });
  const survey = member.app.get(MemberSurvey);
  const history = member.app.get(ProblemHistory);
  const current = vi.spyOn(member.app.get(ClusterStatus), 'current');
  const collect = survey.collect.bind(survey);
  const steps = new EventEmitter();
  vi.spyOn(survey, 'collect').mockImplementation(async (presence) => {
    const facts = await collect(presence);
    // Before the bootstrap, a diagnosis has nothing to save.
    if (presence.self === undefined) return facts;
    steps.emit('collected');
    await once(steps, 'finish');
    return facts;
  });
  await Promise.all([once(steps, 'collected'), member.bootstrap()]);

  return {
    app: member.app,
    hasFile: () => existsSync(path.join(member.directory, 'status.json')),
    /** Resolves with the warnings that followed the call. */
    async finish(failure?: Error) {
      logger.warn.mockClear();
      steps.emit(failure === undefined ? 'finish' : 'error', failure);
      await Promise.allSettled(current.mock.results.map(({ value }) => value));
      await history.close();
      await setImmediate();
      return JSON.stringify(logger.warn.mock.calls);
    },
    [Symbol.asyncDispose]: () => member[Symbol.asyncDispose](),
  };
}

it.each([
  ['writes status.json while the member runs', true],
  ['writes nothing after the shutdown has unlocked the state directory', false],
])('a diagnosis %s', async (_name, isRunning) => {
  await using member = await duringDiagnosis();
  if (!isRunning) await member.app.close();

  await member.finish();

  expect(member.hasFile()).toBe(isRunning);
});

it.each([
  ['is logged while the member runs', true],
  ['is not logged after the shutdown', false],
])('the failure of a diagnosis %s', async (_name, isRunning) => {
  await using member = await duringDiagnosis();
  if (!isRunning) await member.app.close();

  const warnings = await member.finish(new Error('the survey failed'));

  expect(warnings.includes('the survey failed')).toBe(isRunning);
});
