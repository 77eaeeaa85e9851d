/** The environment variables of test runners unlock nothing in a real daemon. */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { REPOSITORY } from '../support/programs.js';

const DAEMON = join(REPOSITORY, 'test/cluster/test-environment.fixture.mjs');
const OF_TESTS = { NODE_ENV: 'test', VITEST: 'true', JEST_WORKER_ID: '1', NODE_TEST_CONTEXT: '1' };

it('a daemon started by runDaemon protects its schema and does not trust its own server', async () => {
  const stateDir = await mkdtemp(join(tmpdir(), 'microcluster-environment-'));
  onTestFinished(() => rm(stateDir, { recursive: true, force: true }));
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [DAEMON, stateDir, ...(await freeAddresses(1))],
    { env: { ...process.env, ...OF_TESTS }, timeout: 120_000 },
  );
  expect(JSON.parse(stdout)).toEqual({
    dump: 404,
    synchronize: 'MISUSE',
    dropDatabase: 'MISUSE',
    query: 'done',
  });
});
