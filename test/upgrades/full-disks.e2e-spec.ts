/** A member that can restart on a nearly full disk can also be upgraded. */
import { describe, expect, it } from 'vitest';
import { canMount } from '../../libs/dqlite/src/native/small-disk.fixture.js';
import { WAIT } from '../disk/ballast.js';
import { formOnSmallDisks, readiness, untilReady } from '../disk/small-disks.js';
import { testProgram } from '../support/programs.js';
import { updatesAt } from './releases.js';

/** A member keeps 20 MiB of it free, and stops following below 10 MiB. */
const DISK_MIB = 200;

async function formWithFreeSpace(mebibytes) {
  const program = testProgram('test/upgrades/application');
  const [cluster, disks] = await formOnSmallDisks([DISK_MIB, DISK_MIB, DISK_MIB], { program });
  await cluster.settled();
  for (const disk of disks) disk.leave(mebibytes);
  return { members: cluster.members, disks };
}

async function upgrade(member) {
  await member.stop();
  Object.assign(member.nextEnvironment, { RELEASE: '2', EXPAND: '2' });
  await member.start();
  expect(await member.log(1_000)).not.toContain('disk-space-exhausted');
}

describe.runIf(canMount)('an online upgrade', () => {
  it('succeeds on disks that have no room for the node of a dry run', async () => {
    const { members } = await formWithFreeSpace(28);

    for (const member of members) await upgrade(member);

    for (const member of members) await untilReady(member);
    expect(await updatesAt(members[0])).toEqual(['1,2', 2]);
    // The second member has compared its migration with the applied one, in another directory.
    expect(await members[1].log(1_000)).not.toContain('schema-trial-skipped');
  });

  it('succeeds while the members reject writes', async () => {
    const { members, disks } = await formWithFreeSpace(18);
    for (const member of members)
      await expect.poll(() => readiness(member), WAIT).toMatchObject({ status: 503 });

    for (const member of members) await upgrade(member);

    expect(await updatesAt(members[0])).toEqual(['1,2', 2]);
    const write = () => members[0].request('POST', '/1.0/entries', { name: 'anvil' });
    expect(await write()).toMatchObject({ status: 507 });
    for (const disk of disks) disk.clear();
    await expect.poll(write, WAIT).toMatchObject({ status: 200 });
  });
});
