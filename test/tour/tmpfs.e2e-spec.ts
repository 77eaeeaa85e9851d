/** Daemons with default settings, whose state is on a tmpfs. */
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import { runProgram } from '../support/programs.js';

const REFUSAL = 'is on tmpfs or ramfs, so a reboot deletes the data';

/** Prepares daemons without the test suite's permission to use a tmpfs, and a folder on one. */
async function prepare(count: number): Promise<[DaemonCluster, string]> {
  const cluster = await DaemonCluster.prepare(count, { env: { STATE_DIR_ALLOW_TMPFS: '' } });
  const tmpfs = await mkdtemp('/dev/shm/microcluster-test-');
  onTestFinished(async () => {
    await cluster.close();
    await rm(tmpfs, { recursive: true });
  });
  return [cluster, tmpfs];
}

it('refuses a bootstrap and a join without a change, and reports an existing member', async () => {
  const [cluster, tmpfs] = await prepare(2);
  const [c1, c2] = cluster.members;
  await symlink(tmpfs, c2.stateDir);
  await Promise.all([c1.start(), c2.start()]);
  await c1.bootstrap();
  const token = await c1.issueToken(c2.name);
  const files = await readdir(tmpfs, { recursive: true });

  await expect(c2.bootstrap()).rejects.toThrow(REFUSAL);
  expect(await c2.tryJoin(token)).toMatchObject({ code: 1, err: expect.stringContaining(REFUSAL) });
  expect(await readdir(tmpfs, { recursive: true })).toEqual(files);

  await c2.stop();
  c2.nextEnvironment['STATE_DIR_ALLOW_TMPFS'] = '1';
  await c2.start();
  await c2.join(token);
  await c2.stop();
  delete c2.nextEnvironment['STATE_DIR_ALLOW_TMPFS'];
  await c2.start();
  await expect
    .poll(async () => (await c1.tryControl('doctor', '--format', 'csv')).out)
    .toMatch(new RegExp(`critical,disk,c2,.*${REFUSAL}`));
});

it('refuses to start a founder whose database directory is on a tmpfs', async () => {
  const [cluster, tmpfs] = await prepare(1);
  const [c1] = cluster.members;
  await mkdir(c1.stateDir, { mode: 0o700 });
  await symlink(tmpfs, join(c1.stateDir, 'database'));
  const secret = join(cluster.directory, 'secret');
  await c1.control('secret', 'generate', secret);
  Object.assign(c1.nextEnvironment, {
    MICROCLUSTER_NAME: c1.name,
    MICROCLUSTER_FOUNDERS: `${c1.name}=${c1.address}`,
    MICROCLUSTER_SECRET_FILE: secret,
  });

  await expect(c1.start()).rejects.toThrow(REFUSAL);
  expect(existsSync(join(c1.stateDir, 'formation.json'))).toBe(false);
});

it("runs a founder's dry run if the temporary folder is on a tmpfs", async () => {
  const [cluster, tmpfs] = await prepare(1);
  const [c1] = cluster.members;
  c1.nextEnvironment['STATE_DIR_ALLOW_TMPFS'] = '1';
  await c1.start();
  await c1.bootstrap();
  const secret = join(cluster.directory, 'secret');
  await c1.control('secret', 'generate', secret);

  const dryRun = await runProgram('microd', ['--state-dir', c1.stateDir, '--try-updates'], {
    TMPDIR: tmpfs,
    MICROCLUSTER_NAME: c1.name,
    MICROCLUSTER_FOUNDERS: `${c1.name}=${c1.address}`,
    MICROCLUSTER_SECRET_FILE: secret,
  });

  expect(dryRun.err).not.toContain(REFUSAL);
  expect(dryRun).toMatchObject({ code: 0, out: 'No migrations are pending for this release\n' });
});
