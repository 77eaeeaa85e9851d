/** Members on disks that fail, hang, are slow or lose power. */
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  canInjectDiskFaults,
  FaultyDisk,
} from '../../libs/dqlite/test/disk/faulty-disk.fixture.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { lostWrites, Writer } from '../support/writer.js';
import {
  diagnosisOf,
  expectEqualCopies,
  nodeOf,
  readinessOf,
  rolesOf,
  untilHealthy,
  write,
} from './members.js';

/** The manual's limit. */
const NOTICED = { timeout: 30_000 };

function keepWriting(member: Daemon): Writer {
  const writer = new Writer(member, `${member.name}-item`, 20);
  onTestFinished(() => writer.stop());
  return writer;
}

describe.runIf(canInjectDiskFaults)('a member', () => {
  it.each([
    { fault: 'hangs', faults: { hangs: true }, reason: 'the disk has not completed a write' },
    {
      fault: 'rejects its entries',
      faults: { failsWritesOf: 'c2-item' },
      reason: 'failed to append to the log',
    },
  ])(
    'whose disk $fault gives up the leadership and its vote, and returns by itself',
    async ({ faults, reason }) => {
      await using disk = await FaultyDisk.create();
      await using cluster = await DaemonCluster.form(4, { disks: [disk] });
      const [c1, c2, c3, c4] = cluster.members;
      expect(await rolesOf(c1, [c1, c4])).toEqual(['voter', 'stand-by']);
      expect(await cluster.leader()).toBe(c1);
      const node = await nodeOf(c1);
      const writer = keepWriting(c2);

      await disk.set(faults);

      await expect
        .poll(() => diagnosisOf(c2), NOTICED)
        .toContain(`c1 cannot store entries: ${reason}`);
      expect(await readinessOf(c1)).toBe(503);
      expect(await c1.log(1000)).toContain('disk-failed');
      await expect.poll(() => rolesOf(c2, [c2, c3, c4])).toEqual(['voter', 'voter', 'voter']);
      await c3.destroy();
      await writer.progress(10);

      await disk.set();
      await expect.poll(() => readinessOf(c1)).toBe(200);
      await expect.poll(() => rolesOf(c2, [c1])).toEqual(['voter']);
      await c3.start();
      await expectEqualCopies(c1);
      expect(await nodeOf(c1)).toBe(node);
      expect(await lostWrites(c1, writer.acknowledged)).toEqual([]);
    },
  );

  it('that stores no entries notices its dead disk too', async () => {
    await using disk = await FaultyDisk.create();
    await using cluster = await DaemonCluster.form(1, { disks: [disk], heartbeat: '1h' });
    const [c1] = cluster.members;

    await disk.set({ failsWritesOf: '' });

    await expect.poll(() => c1.log(), NOTICED).toContain('disk-failed');
    expect(await diagnosisOf(c1)).toContain('c1 cannot store entries');
  });

  it('whose disk needs 500 ms for a flush keeps working, also through a compaction', async () => {
    await using disk = await FaultyDisk.create();
    await using cluster = await DaemonCluster.form(3, { disks: [disk], heartbeat: '10s' });
    const [c1, c2, c3] = cluster.members;

    await disk.set({ flushMs: 500 });
    await c2.control('database', 'compact');
    await c3.destroy();
    await write(c2, 'item', 8);

    expect(await readinessOf(c1)).toBe(200);
    expect(await c1.log(1000)).not.toContain('disk-failed');
  });

  it('gives up the leadership if it stores entries too late', async () => {
    await using disk = await FaultyDisk.create();
    await using cluster = await DaemonCluster.form(3, { disks: [disk] });
    const [c1, c2, c3] = cluster.members;
    expect(await cluster.leader()).toBe(c1);
    keepWriting(c2);

    await disk.set({ flushMs: 6_000 });

    try {
      await expect
        .poll(() => c2.request('GET', '/core/internal/presence'), { interval: 500 })
        .toMatchObject({ metadata: { leader: expect.toBeOneOf([c2.address, c3.address]) } });
    } finally {
      await disk.set();
    }
  });

  it('repairs a file with a bad sector', async () => {
    await using disk = await FaultyDisk.create();
    await using cluster = await DaemonCluster.form(3, { disks: [disk] });
    const [c1] = cluster.members;
    const [node, written] = [await nodeOf(c1), await write(c1, 'item', 10)];
    await c1.stop();

    await disk.set({ failsReadsOf: 'item-5' });
    await c1.start();

    expect(await nodeOf(c1)).not.toBe(node);
    await untilHealthy(cluster.members);
    expect(await lostWrites(c1, written)).toEqual([]);
  });

  it.each([1, 3])(
    'of a cluster of %d needs no repair when all lose power during writes',
    async (size) => {
      const disks = await Promise.all(Array.from({ length: size }, () => FaultyDisk.create()));
      for (const disk of disks) onTestFinished(() => disk[Symbol.asyncDispose]());
      await using cluster = await DaemonCluster.form(size, { disks });
      const { members } = cluster;
      const writers = members.map(keepWriting);

      for (let seed = 1; seed <= 3; seed += 1) {
        await Promise.all(writers.map((writer) => writer.progress(10)));
        for (const disk of disks) await disk.set({ hangsAtFlush: seed });
        await expect.poll(() => disks[0].state()).toMatchObject({ isHung: true });
        await Promise.all(
          disks.map((disk, at) => disk.cutPower(() => members[at].destroy(), { share: 0.5, seed })),
        );
        await Promise.all(members.map((member) => member.start()));
      }

      await expectEqualCopies(members[0]);
      expect(
        await lostWrites(
          members[0],
          writers.flatMap((it) => it.acknowledged),
        ),
      ).toEqual([]);
      expect(await diagnosisOf(members[0])).not.toContain('repaired');
    },
  );
});
