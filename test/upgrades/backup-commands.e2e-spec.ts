/** `microctl backups` against a daemon of the previous release. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import { hasHistory, previousRelease } from '../support/previous-release.js';

/** Includes the first build of the release. */
const TIMEOUT_MS = 15 * 60_000;

it.skipIf(!hasHistory)(
  'lists the directory of a 0.6 daemon, and asks for an upgrade otherwise',
  { timeout: TIMEOUT_MS },
  async () => {
    const program = join(await previousRelease(), 'dist/microd/main.js');
    await using cluster = await DaemonCluster.prepare(1, { program });
    const member = cluster.member(1);
    const directory = join(cluster.directory, 'backups');
    member.nextEnvironment['MICROCLUSTER_BACKUP_DIRECTORY'] = directory;
    await member.start();
    await member.bootstrap();
    await expect
      .poll(() => member.tryControl('backups', 'list', '-f', 'csv'))
      .toMatchObject({ code: 0, out: expect.stringMatching(/,\/\S+\.mcb\n$/) });
    for (const argv of [
      ['settings'],
      ['take'],
      ['create-key', join(directory, 'key')],
      ['verify', 'member://c1/backup.mcb'],
    ]) {
      expect(await member.tryControl('backups', ...argv)).toMatchObject({
        code: 1,
        err: expect.stringContaining('version 0.6'),
      });
    }
    expect(await readdir(directory)).not.toContain('key');
  },
);
