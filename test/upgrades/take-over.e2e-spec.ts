/**
 * A member starts on a state directory that has only the files of a Go member (protocol.md, "State directory"). Our own
 * member wrote their content, so this does not test data written by Go.
 */
import { chmod, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import { runProgram } from '../support/programs.js';

/** The files of a Go member, by directory. */
const KEPT = {
  '': /^(?:daemon\.yaml|(?:server|cluster)\.(?:crt|key|ca)|database|truststore|certificates)$/,
  database:
    /^(?:info\.yaml|cluster\.yaml|metadata[12]|open-\d+|\d+-\d+|snapshot-[\d-]+(?:\.meta)?)$/,
  truststore: /\.yaml$/,
};

let cluster: DaemonCluster;

beforeAll(async () => {
  cluster = await DaemonCluster.form(3);
  await cluster.settled();
});
afterAll(() => cluster.close());

it("a member takes over a Go member's state directory while the others run", async () => {
  const [first, second] = [cluster.member(1), cluster.member(2)];
  await first.request('POST', '/1.0/items', { name: 'anvil' });
  await second.stop();
  const removed: string[] = [];
  for (const [folder, kept] of Object.entries(KEPT)) {
    const names = await readdir(join(second.stateDir, folder));
    for (const name of names.filter((entry) => !kept.test(entry))) {
      removed.push(join(folder, name));
      await rm(join(second.stateDir, folder, name), { recursive: true });
    }
  }
  expect(removed).toContain('database/engine');
  await chmod(second.stateDir, 0o711);

  const dryRun = await runProgram('microd', ['--state-dir', second.stateDir, '--try-updates']);
  expect(dryRun).toEqual({
    code: 0,
    err: expect.stringMatching(/^\[0 s] Starting the dry run\n(?:\[\d+ s] .*\n)+$/),
    out: 'No migrations are pending for this release\n',
  });
  await second.control('backup', join(cluster.directory, 'before.mcb'));
  await second.start();

  const items = await second.request('GET', '/1.0/items');
  expect(items.metadata).toMatchObject([{ name: 'anvil' }]);
  await cluster.settled();
  expect(await second.control('doctor')).toBe('Nothing is wrong with 3 members.\n');
});
