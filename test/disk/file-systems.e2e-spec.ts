/** Members on file systems that count in other units, preallocate, have no direct I/O, or run out of inodes. */
import { cpSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  canInjectDiskFaults,
  FaultyDisk,
} from '../../libs/dqlite/test/disk/faulty-disk.fixture.js';
import { readSpace } from '../../libs/dqlite/src/native/file-system.js';
import { ciTool } from '../support/ci-tool.js';
import { DaemonCluster } from '../support/cluster.js';
import { addBallast, MIB, sql } from './ballast.js';
import { databaseOf, diagnosisOf, nodeOf, readinessOf } from './members.js';

const mkfsXfs = (await ciTool('mkfs.xfs')) ?? '';
const NO_INODES = 'too few free inodes';
const NO_DIRECT_IO = 'does not support direct I/O';
const WRONG_ADVICE = /damaged|I\/O error|free space|kernel's log/;

function expectCause(text: unknown, cause: string): void {
  expect(String(text)).toContain(cause);
  expect(String(text)).not.toMatch(WRONG_ADVICE);
}

/** The errors of a `Daemon` end with its log, which must not stand in for the message. */
const messageOf = (attempt: Promise<unknown>): Promise<string | undefined> =>
  attempt.then(
    () => 'no error',
    (error: Error) => error.message.split('\n')[0],
  );

describe.runIf(canInjectDiskFaults)('a member', () => {
  it('measures a file system whose transfer size is not the unit of its counts', async () => {
    await using disk = await FaultyDisk.create(64);

    expect(await readSpace(disk.imagePath)).toMatchObject({ free: 100 * 4096, size: 64 * MIB });
  });

  it.skipIf(!mkfsXfs)('on XFS needs no more space for a growing file than its size', async () => {
    await using disk = await FaultyDisk.create(320, [mkfsXfs]);
    await using cluster = await DaemonCluster.form(1, { disks: [disk] });
    const [c1] = cluster.members;

    // Snapshots grow in the first directory, and the temporary files of backups in the second.
    for (const directory of [databaseOf(c1), c1.stateDir]) {
      await using file = await open(join(directory, 'growing'), 'w');
      for (let i = 0; i < 20; i += 1) await file.write(Buffer.alloc(MIB));
      const { blocks, size } = await file.stat();
      expect(blocks * 512 - size, directory).toBeLessThan(MIB);
    }
  });

  it('names the lack of direct I/O at a bootstrap, a join and a restart', async () => {
    await using disk = await FaultyDisk.create(64);
    await disk.cover('ramfs');
    await using cluster = await DaemonCluster.prepare(2, { disks: [disk] });
    const [c1, c2] = cluster.members;
    await Promise.all([c1.start(), c2.start()]);
    await c2.bootstrap();

    expectCause(await messageOf(c1.bootstrap()), NO_DIRECT_IO);
    expectCause(await messageOf(cluster.join(c1, c2)), NO_DIRECT_IO);
    expectCause(await c1.log(), NO_DIRECT_IO);
    expectCause(await diagnosisOf(c1), NO_DIRECT_IO);

    await Promise.all([c1.stop(), c2.stop()]);
    cpSync(c2.stateDir, c1.stateDir, { recursive: true });
    await expect(c1.start()).rejects.toThrow(NO_DIRECT_IO);
    expectCause(await c1.log(1), NO_DIRECT_IO);
    expectCause(await diagnosisOf(c1), NO_DIRECT_IO);
  });

  it('with the embedded engine needs no direct I/O', async () => {
    await using disk = await FaultyDisk.create(64);
    await disk.cover('ramfs');
    await using cluster = await DaemonCluster.form(1, { disks: [disk], engine: 'sqlite' });
    await cluster.member(1).stop();

    expect(await diagnosisOf(cluster.member(1))).not.toContain(NO_DIRECT_IO);
  });

  it('names the lack of inodes at a bootstrap, a join, while it runs and at a restart', async () => {
    await using disk = await FaultyDisk.create();
    await using cluster = await DaemonCluster.prepare(3, { disks: [disk] });
    const [c1, c2, c3] = cluster.members;
    await Promise.all(cluster.members.map((member) => member.start()));
    await c2.bootstrap();
    await cluster.join(c3, c2);

    const token = await c2.issueToken(c1.name);
    let freeInodes = disk.useUpInodes(6);
    expectCause(await messageOf(c1.bootstrap()), NO_INODES);
    expectCause(await messageOf(c1.join(token)), NO_INODES);
    expectCause(await c1.log(), NO_INODES);
    expectCause(await diagnosisOf(c1), NO_INODES);
    freeInodes();
    await c1.join(token);
    await cluster.settled(c2);
    const node = await nodeOf(c1);

    freeInodes = disk.useUpInodes();
    await expect.poll(() => c1.log()).toContain('database-suspended-on-full-disk');
    await addBallast(c2, 1);
    const { status, error } = await sql(c1, 'INSERT INTO ballast (body) VALUES (0)');
    expect(status).toBe(507);
    expectCause(error, NO_INODES);
    expectCause(await c1.log(), NO_INODES);
    for (const member of [c1, c2]) expectCause(await diagnosisOf(member), NO_INODES);
    freeInodes();
    await expect.poll(() => readinessOf(c1)).toBe(200);
    expect(await nodeOf(c1)).toBe(node);

    // Without an inode, the control socket fails. With one, the node does.
    await c1.stop();
    for (const left of [0, 1]) {
      freeInodes = disk.useUpInodes(left);
      const child = c1.spawn();
      await expect.poll(() => child.exitCode).toBe(1);
      expectCause(await c1.log(1), NO_INODES);
      expectCause(await diagnosisOf(c1), NO_INODES);
      freeInodes();
    }

    freeInodes = disk.useUpInodes(8);
    await c1.start();
    expectCause(await diagnosisOf(c1), NO_INODES);
    freeInodes();
    await expect.poll(() => readinessOf(c1)).toBe(200);
  });
});
