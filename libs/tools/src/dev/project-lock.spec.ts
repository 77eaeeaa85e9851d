import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { folderWith } from '../bundle/folder.fixture.js';
import { DevState } from './dev-state.js';
import { lockProject, withBuildLock } from './project-lock.js';

it('allows one development cluster, also after a reset and through a link', async () => {
  const root = folderWith({ 'app/package.json': {}, link: '-> app' });
  const project = join(root, 'app');
  const unlock = lockProject(project);
  await (await DevState.open(project, { reset: true })).close();

  expect(() => lockProject(join(root, 'link'))).toThrow('is already running');

  unlock();
  lockProject(project)();
});

it('runs one build at a time, while a development cluster runs', async () => {
  const project = folderWith();
  onTestFinished(lockProject(project));
  const events: string[] = [];
  const build = (work: () => Promise<unknown>): Promise<void> =>
    withBuildLock(
      project,
      AbortSignal.timeout(5_000),
      (line) => events.push(line),
      async () => void (await work()),
    );
  let second: Promise<void> | undefined;

  await build(async () => {
    second = build(async () => events.push('second'));
    events.push('first');
  });
  await second;

  expect(events).toEqual([expect.stringContaining('Waiting'), 'first', 'second']);
});
