import { afterEach, expect, it } from 'vitest';
import { BOOTSTRAP_ID } from '../native/node-id.js';
import { eventually, freeAddress, temporaryDirectory } from '../native/node.fixture.js';
import { leaderOf } from '../native/raw-client.fixture.js';
import { DqliteProcess } from './dqlite-process.js';

const host = new DqliteProcess({ stallTimeoutMs: 4_000 });
const directory = temporaryDirectory();

afterEach(async () => {
  await host.stop();
  directory.remove();
});

it('restarts a database process that is alive but does not respond', async () => {
  const address = await freeAddress();
  const transport = { kind: 'tcp' } as const;
  await host.start({ id: BOOTSTRAP_ID, address, directory: directory.path, transport });
  const reasons: (string | undefined)[] = [];
  host.onStatus((_, reason) => reasons.push(reason?.message));
  const { pid } = host;
  if (pid === undefined) throw new Error('no process');

  process.kill(pid, 'SIGSTOP');

  await eventually('the stall to be reported', () => host.stalls.unresponsiveMs > 0);
  await eventually('a new process', () => host.status === 'running' && host.pid !== pid);
  (await leaderOf([address])).close();
  expect(reasons[0]).toContain('it was killed because it had not responded for 4000 ms');
  expect(host.stalls).toMatchObject({ unresponsiveMs: 0, restarts: 1 });
});
