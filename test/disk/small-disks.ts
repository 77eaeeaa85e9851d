/** Forms a cluster of real daemons on small file systems. */
import { expect, onTestFinished } from 'vitest';
import { SmallDisk } from '../../libs/dqlite/src/native/small-disk.fixture.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { WAIT } from './ballast.js';

/** @param sizes the size of each member's disk, in MiB */
export async function formOnSmallDisks(
  sizes: readonly number[],
  settings?: Parameters<typeof DaemonCluster.prepare>[1],
): Promise<[DaemonCluster, SmallDisk[]]> {
  const cluster = await DaemonCluster.prepare(sizes.length, settings);
  const disks = sizes.map((size, at) => new SmallDisk(cluster.member(at + 1).stateDir, size));
  onTestFinished(async () => {
    for (const disk of disks) disk[Symbol.dispose]();
    await cluster.close();
  });
  await Promise.all(cluster.members.map((member) => member.start()));
  await cluster.member(1).bootstrap();
  for (const joiner of cluster.members.slice(1)) await cluster.join(joiner);
  return [cluster, disks];
}

export const readiness = (member: Daemon) => member.request('GET', '/core/1.0/readyz');

export const untilReady = (member: Daemon) =>
  expect.poll(() => readiness(member), WAIT).toMatchObject({ status: 200 });
