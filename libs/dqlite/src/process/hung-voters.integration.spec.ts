/** Tests voters on plain TCP, which keep responding while their applications hang. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { BOOTSTRAP_ID } from '../native/node-id.js';
import { freeAddress, temporaryDirectory } from '../native/node.fixture.js';
import { readVote } from '../native/raft-vote.js';
import { leaderOf } from '../native/raw-client.fixture.js';

const VOTER = 0;
const watch = { intervalMs: 20, silenceMs: 1_000 };

async function startApplication(id: bigint) {
  const [directory, address] = [temporaryDirectory(), await freeAddress()];
  const app = fork(new URL('./application.fixture.mjs', import.meta.url), {
    execArgv: [],
    serialization: 'advanced',
  });
  const options = { id, address, directory: directory.path, transport: { kind: 'tcp' } };
  app.send({ options, process: { watch } });
  const [pid] = await once(app, 'message');
  onTestFinished(async () => {
    process.kill(pid, 'SIGKILL');
    app.kill('SIGKILL');
    await once(app, 'exit');
    directory.remove();
  });
  return { app, address, directory: directory.path };
}

it('transfers leadership once from each of two voters whose applications hang', async () => {
  const [first, second] = [await startApplication(BOOTSTRAP_ID), await startApplication(2n)];
  const admin = await leaderOf([first.address]);
  await admin.add(2n, second.address);
  await admin.assign(2n, VOTER);
  admin.close();
  const termNow = async () => (await readVote(first.directory)).term;
  const term = await termNow();

  for (const { app } of [first, second]) app.kill('SIGSTOP');

  await expect.poll(termNow).toBe(term + 2n);
  const writer = await leaderOf([first.address]);
  onTestFinished(() => writer.close());
  await writer.openWarm('test');
  await writer.exec('CREATE TABLE t (a)');
  // These writes take many intervals of the watch.
  for (let i = 0; i < 300; i += 1) await writer.exec('INSERT INTO t VALUES (1)');
  expect(await termNow()).toBe(term + 2n);
});
