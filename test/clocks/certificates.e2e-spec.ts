/** Wrong clocks and expired certificates on real daemons. */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Member } from '../faults/cluster/member.js';
import {
  DAY,
  findingsAt,
  formCluster,
  secondsUntil,
  setClocks,
  useTenYearCertificates,
  writeExpiringPair,
  YEAR,
} from './support.js';

const killAll = (members: readonly Member[]) =>
  Promise.all(members.map(({ daemon }) => daemon.kill()));
const removedState = async ({ daemon }: Member) =>
  (await readdir(daemon.stateDir)).filter((name) => name.startsWith('removed.'));
const findingsOf = (member: Member) => async () => (await findingsAt(member)).join('\n');

it('is ready in 1970 and in 2090 with generated certificates', async () => {
  const cluster = await formCluster(2);
  const [c1, c2] = cluster.members;
  await killAll(cluster.members);
  await setClocks(cluster, [c1], secondsUntil('1970-01-01T00:01:00Z'));
  await setClocks(cluster, [c2], secondsUntil('2090-01-01'));
  await Promise.all(cluster.members.map(({ daemon }) => daemon.start()));
  await cluster.ready();
  await expect.poll(findingsOf(c2)).toMatch(/The clock of c1 is \d+ days behind/);
});

it('keeps the membership of a member that the others reject because of their clocks', async () => {
  const cluster = await formCluster(3);
  const [c1, ...others] = cluster.members;
  await useTenYearCertificates(cluster);
  await expect.poll(findingsOf(c1)).toMatch(/only ten years: c1, c2 and c3.*\n.*renew --cluster/);
  await killAll(cluster.members);
  await setClocks(cluster, others, secondsUntil('2000-01-01'));
  // This shortens the wait for a quorum, but leaves time for the checks that detect a removal.
  c1.daemon.nextEnvironment['FAULT_READY_TIMEOUT_MS'] = '25000';
  for (const { daemon } of cluster.members) daemon.spawn();

  await expect.poll(findingsOf(c1)).toMatch(/clock of c2 is \d+ days behind.*\n.*clock of c3/);
  expect((await findingsAt(c1)).join('\n')).not.toMatch(/aside|remove|cluster edit/);
  await expect.poll(findingsOf(others[0])).toMatch(/^The clock of this machine is \d+ days behind/);
  expect(await c1.daemon.exit()).toMatchObject({ code: 1 });
  expect(await c1.daemon.log(5)).toMatch(
    /c\d and c\d reject this member's certificate; check the clocks/,
  );
  expect(await removedState(c1)).toEqual([]);

  await setClocks(cluster, others, 0);
  await c1.daemon.start();
  await cluster.ready();
});

it('keeps the membership of a member that is missing only from the trust stores of the others', async () => {
  const cluster = await formCluster(2);
  const [c1, c2] = cluster.members;
  await c2.daemon.kill();
  await rm(join(c1.daemon.stateDir, 'truststore/c2.yaml'));
  const evidence = async () =>
    (await c1.daemon.requestTls(c2.daemon, 'GET', '/core/internal/removal-evidence')).metadata;
  expect(await evidence()).toEqual({ removed: false });
  await c1.daemon.control('cluster', 'remove', 'c2', '--force', '--yes');
  expect(await evidence()).toEqual({ removed: true });
  await c2.daemon.start();
  expect(await removedState(c2)).toHaveLength(1);
});

it('recovers from the expiry of all certificates by the advice of the doctor', async () => {
  const cluster = await formCluster(3);
  const { members } = cluster;
  await useTenYearCertificates(cluster);
  await killAll(members);
  await setClocks(cluster, members, 11 * YEAR);
  for (const { daemon } of members) daemon.spawn();
  await expect
    .poll(findingsOf(members[0]))
    .toMatch(/member certificate of c1 expired.*set all clocks to a day before/);
  await expect.poll(findingsOf(members[0])).not.toMatch(/aside|remove|cluster edit/);

  await setClocks(cluster, members, 9 * YEAR);
  await cluster.ready();
  for (const { daemon } of members) await daemon.control('certificates', 'renew');
  await members[0].daemon.control('certificates', 'renew', '--cluster');
  await killAll(members);
  await setClocks(cluster, members, 11 * YEAR);
  await Promise.all(members.map(({ daemon }) => daemon.start()));
  await cluster.ready();
  await expect.poll(findingsOf(members[0])).not.toMatch(/certificate/);
});

it('updates an offline member after the certificates that it knows have expired', async () => {
  const cluster = await formCluster(3);
  const [c1, c2, c3] = cluster.members;
  await c1.daemon.control('certificates', 'renew', ...(await writeExpiringPair(cluster, 'c1', 20)));
  await c1.daemon.control(
    'certificates',
    'set',
    'cluster',
    ...(await writeExpiringPair(cluster, 'shared', 20)),
  );
  await c2.daemon.stop();
  await c1.daemon.control('certificates', 'renew', '--cluster');
  for (const { daemon } of [c1, c3]) await daemon.control('certificates', 'renew');
  await killAll([c1, c3]);
  await setClocks(cluster, cluster.members, 30 * DAY);
  await Promise.all(cluster.members.map(({ daemon }) => daemon.start()));
  await cluster.ready();
  expect(await c2.daemon.file('cluster.crt')).toBe(await c1.daemon.file('cluster.crt'));
});
