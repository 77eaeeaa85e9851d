/** An upgrade that does not fit stops while the previous release still serves. */
import { copyFile, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { canMount } from '../../libs/dqlite/src/native/small-disk.fixture.js';
import { run } from '../../libs/engine/support/run.mjs';
import { WAIT } from '../disk/ballast.js';
import { untilReady } from '../disk/small-disks.js';
import type { Daemon } from '../support/daemon.js';
import { isDebian } from '../support/debian-library.js';
import { canLimitMemory } from '../support/memory-limit.js';
import { otherBuild } from '../support/other-build.js';
import { hasHistory, previousRelease } from '../support/previous-release.js';
import {
  APPLICATION,
  form,
  insertRows,
  logOf,
  machines,
  sizeOf,
  untilLogged,
  untilRejected,
  valueOf,
  type Size,
} from './machines.js';

const COPY = 'CREATE TABLE copy AS SELECT * FROM t';
/** What TypeORM does to change a column. */
const REBUILD = `${COPY}; DROP TABLE t; ALTER TABLE copy RENAME TO t`;
const ROLL_BACK = 'nothing was changed, so start the previous release';

/** @param size of both members, or a list with the size of each */
async function clusterWith(
  mebibytes: number,
  size: Size | Size[],
  release?: string,
  environment = {},
) {
  const { cluster, limits } = await machines(
    Array.isArray(size) ? size : [size, size],
    APPLICATION,
  );
  if (release !== undefined) {
    const program = join(cluster.directory, 'application.mjs');
    await copyFile(APPLICATION, program);
    await symlink(join(release, 'node_modules'), join(cluster.directory, 'node_modules'));
    for (const member of cluster.members) member.nextProgram = program;
  }
  for (const member of cluster.members) Object.assign(member.nextEnvironment, environment);
  await form(cluster, cluster.members);
  const [first, second] = cluster.members;
  while ((await sizeOf(first)) < mebibytes) await valueOf(first, insertRows(256));
  // A heartbeat records the roles.
  const voters = "SELECT count(*) FROM core_cluster_members WHERE role = 'voter'";
  await expect.poll(() => valueOf(first, voters), WAIT).toBe(cluster.members.length < 3 ? 1 : 3);
  return { first, second, members: cluster.members, limits };
}

async function install(member: Daemon, environment: Record<string, string>): Promise<void> {
  await member.stop();
  member.nextProgram = undefined;
  delete member.nextEnvironment.MICROCLUSTER_LIBDQLITE;
  Object.assign(member.nextEnvironment, environment);
  member.spawn();
}

function dryRun({ stateDir }: Daemon, MIGRATION: string) {
  const env = { ...process.env, MIGRATION, MICROCLUSTER_TRY_UPDATES: '1' };
  return run(process.execPath, [APPLICATION, '--state-dir', stateDir], { env });
}

describe.runIf(canLimitMemory)('a migration that needs too much memory', () => {
  it.for(['this', ...(hasHistory ? ['the previous'] : [])])(
    'fails each dry run on a cluster of %s version of the framework',
    { timeout: 900_000 },
    async (version) => {
      const release = version === 'this' ? undefined : await previousRelease();
      // The only voter sets the limit. The stand-by needs room for the copy of its dry run.
      const sizes = [{ memory: 512 }, { memory: 640 }];
      const { first, second, limits } = await clusterWith(60, sizes, release);
      const needs =
        /Failed to apply update 2: .*needs 2[67]\d MiB of memory on each member, and they have 256/;

      expect(await dryRun(first, REBUILD)).toEqual({
        code: 1,
        output: expect.stringMatching(needs),
      });
      expect(await dryRun(first, `${COPY} LIMIT 5000`)).toMatchObject({ code: 0 });
      await install(second, { MIGRATION: REBUILD });

      expect(await second.exit()).toMatchObject({ code: 1 });
      expect(await logOf(second)).toMatch(needs);
      await untilReady(first);
      expect(limits.map(({ kills }) => kills)).toEqual([0, 0]);
    },
  );

  it('fails the dry run if only its transaction is too large', async () => {
    const { first } = await clusterWith(96, { memory: 512 });

    expect(await dryRun(first, 'UPDATE t SET body = randomblob(4000)')).toEqual({
      code: 1,
      output: expect.stringMatching(/change 9\d MiB in one transaction.*at least \d+ MiB more/),
    });
  });

  it("skips the dry run, and keeps the daemon, if the daemon's own memory grows beside the copy", async () => {
    const { second, limits } = await clusterWith(20, { memory: 512 });

    await install(second, { MIGRATION: 'EXHAUST_MEMORY' });

    await expect.poll(() => limits[1].kills, WAIT).toBe(1);
    await untilLogged(second, /schema-trial-skipped.*upgrade-waiting/s);
    expect(limits[1].kills).toBe(1);
  });

  it('lets the previous release start again if it fails without a dry run', async () => {
    const { first, second } = await clusterWith(60, { memory: 512 });
    const rows = await valueOf(first, 'SELECT count(*) FROM t');

    await install(second, { MIGRATION: REBUILD, SKIP_DRY_RUN: '1' });
    await install(first, { MIGRATION: REBUILD, SKIP_DRY_RUN: '1' });
    const failed = await Promise.any([first, second].map((it) => it.exit().then(() => it)));
    expect(await logOf(failed)).toMatch(new RegExp(`would need \\d+ MiB of memory.*${ROLL_BACK}`));

    for (const member of [first, second]) await install(member, { MIGRATION: '' });
    for (const member of [first, second]) await untilReady(member);
    expect(await valueOf(second, 'SELECT count(*) FROM t')).toBe(rows);
  });
});

describe.runIf(canLimitMemory && isDebian)(
  'a dry run under a leader that reports no limits, as a Go member',
  () => {
    const options = { timeout: 900_000 };
    const unpatchedCluster = async (mebibytes: number, size: Size | Size[]) =>
      clusterWith(mebibytes, size, undefined, { MICROCLUSTER_LIBDQLITE: await otherBuild() });

    it('passes on a small stand-by if the voters have enough memory', options, async () => {
      const sizes = [1024, 1024, 1024, 512].map((memory) => ({ memory }));
      const { members } = await unpatchedCluster(60, sizes);
      const small = members[3];

      expect(await dryRun(small, REBUILD)).toMatchObject({ code: 0 });
      await install(small, { MIGRATION: REBUILD });

      await untilLogged(small, /upgrade-waiting/);
    });

    it('warns if it cannot ask the voters for their memory', options, async () => {
      const { second } = await unpatchedCluster(0, { memory: 512 });
      const warning = "Warning: the cluster's memory was not checked";
      expect(await dryRun(second, COPY)).toEqual({
        code: 0,
        output: expect.not.stringContaining(warning),
      });

      await rm(join(second.stateDir, 'server.key'));

      expect(await dryRun(second, COPY)).toEqual({
        code: 0,
        output: expect.stringContaining(warning),
      });
    });

    it('fails on a large spare if the voter has too little memory', options, async () => {
      const sizes = [{ memory: 512 }, { memory: 1024 }];
      const { second } = await unpatchedCluster(60, sizes);

      expect(await dryRun(second, REBUILD)).toEqual({
        code: 1,
        output: expect.stringContaining('they have 256 MiB'),
      });
      await install(second, { MIGRATION: REBUILD });

      await untilLogged(second, /they have 256 MiB/);
      expect(await second.exit()).toMatchObject({ code: 1 });
    });
  },
);

it.runIf(canMount)('a migration that needs too much disk space fails the dry run', async () => {
  const { first } = await clusterWith(40, { disk: 200 });

  expect(await dryRun(first, COPY)).toEqual({
    code: 1,
    output: expect.stringMatching(new RegExp(`MiB of disk space on each voter.*${ROLL_BACK}`)),
  });
  expect(await dryRun(first, REBUILD)).toMatchObject({ code: 0 });
});

it.runIf(canLimitMemory && hasHistory)(
  'a cluster that the previous release has filled can be upgraded, and records its migrations',
  { timeout: 900_000 },
  async () => {
    const release = await previousRelease();
    const { first, second, limits } = await clusterWith(76, { memory: 512 }, release);
    // With this memory, the database exceeds the limit of every kind of write.
    for (const limit of limits) limit.resize(400);
    await untilRejected(first, insertRows(1));
    const rows = await valueOf(first, 'SELECT count(*) FROM t');

    for (const member of [second, first]) await install(member, {});
    for (const member of [first, second]) await untilReady(member);

    expect(await valueOf(first, 'SELECT count(identity) FROM core_schema_updates')).toBe(1);
    expect(await valueOf(second, 'SELECT count(*) FROM t')).toBe(rows);
    expect(
      await untilRejected(first, 'UPDATE t SET body = randomblob(100000) WHERE id = 1'),
    ).toContain('MiB of memory');
  },
);
