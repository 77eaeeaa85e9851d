/** Interrupts the other commands that start daemons: the tests and the benchmark. */
import { expect, it } from 'vitest';
import { eventually } from '../support/eventually.js';
import { signalGroup } from '../../scripts/demo/process-group.mjs';
import { type Script, startScript } from './script.js';

const START_TIMEOUT_MS = 180_000;

/** Signals the script's process group, as a terminal does, once it has started a database. */
async function interrupt(script: Script, signal: NodeJS.Signals): Promise<void> {
  await eventually('a database process', START_TIMEOUT_MS, () => {
    expect(script.processes().join('\n'), script.output()).toContain('microcluster-database');
  });
  signalGroup(Number(script.child.pid), signal);
  await script.code;
}

it('tests that are killed leave no daemon running', async () => {
  const tests = await startScript(
    'node_modules/vitest/vitest.mjs',
    'run',
    '--no-cache',
    'test/tour/cluster',
  );
  await interrupt(tests, 'SIGKILL');
  await expect.poll(tests.processes).toEqual([]);
});

it('a benchmark that is interrupted leaves nothing behind', async () => {
  const bench = await startScript(
    'scripts/bench.mjs',
    '--no-setup',
    '--cases=tunnel',
    '--duration=1',
  );
  await interrupt(bench, 'SIGINT');
  await expect.poll(bench.processes).toEqual([]);
  expect(bench.files().filter((name) => name !== 'node-compile-cache')).toEqual([]);
});
