/** Builds the previous release from Git, upgrades its members under load, and rolls one back. */
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { canMount } from '../../libs/dqlite/src/native/small-disk.fixture.js';
import { CLOSED, fileIn, flipBit } from '../../libs/dqlite/test/disk/damage.fixture.js';
import { addBallast, sql } from '../disk/ballast.js';
import { databaseOf, expectEqualCopies, nodeOf, untilHealthy } from '../disk/members.js';
import { formOnSmallDisks, untilReady } from '../disk/small-disks.js';
import { DaemonCluster } from '../support/cluster.js';
import { MICROD, type Daemon } from '../support/daemon.js';
import { databaseLibraries } from '../support/mapped-libraries.js';
import { hasHistory, previousRelease } from '../support/previous-release.js';
import { lostWrites, Writer } from '../support/writer.js';

const TIMEOUT_MS = 15 * 60_000;

let release: string;
let previous: string;

/** Stores a file, whose job takes a lock and counts its words. */
async function upload(member: Daemon, name: string): Promise<string> {
  const send = () =>
    member.request('PUT', `/1.0/documents/files/${name}`, Buffer.from('one two three'));
  await expect.poll(send).toMatchObject({ status: 200 });
  return name;
}

const read = async (member: Daemon, path: string) => (await member.request('GET', path)).metadata;

describe.runIf(hasHistory)('a cluster of the previous release', { timeout: TIMEOUT_MS }, () => {
  beforeAll(async () => {
    release = await previousRelease();
    previous = join(release, 'dist/microd/main.js');
  }, TIMEOUT_MS);

  it('is upgraded under load with the services, and a member is rolled back', async () => {
    await using cluster = await DaemonCluster.form(3, { program: previous, args: ['--services'] });
    const { members } = cluster;
    const [c1, c2, c3] = members;
    const nodes = await Promise.all(members.map(nodeOf));
    const writers = members.map((member) => new Writer(member, member.name, 20));
    for (const writer of writers) onTestFinished(() => writer.stop());
    const documents: string[] = [];

    /** After a crash, the other release must also read the open segments. */
    const change = async (member: Daemon, program: string, how: 'stop' | 'destroy') => {
      for (const each of members) documents.push(await upload(each, `${documents.length}.txt`));
      await member[how]();
      member.nextProgram = program;
      await member.start();
      await untilHealthy(members);
      const [engine] = (await databaseLibraries(member.pid)).filter((it) =>
        it.includes('/libdqlite.'),
      );
      expect(engine.startsWith(release)).toBe(program === previous);

      // Reads go to the leader, so a member must lead for its own copy to be checked.
      await member.control('cluster', 'transfer-leadership', member.name);
      const summaries = await read(member, '/1.0/documents/summaries');
      await Promise.all(writers.map((writer) => writer.progress(20)));
      expect(
        await lostWrites(
          member,
          writers.flatMap((it) => it.acknowledged),
        ),
      ).toEqual([]);
      await expect
        .poll(() => read(member, '/1.0/documents'))
        .toEqual(
          expect.arrayContaining(
            documents.map((name) => expect.objectContaining({ name, words: 3 })),
          ),
        );
      await expect.poll(() => read(member, '/1.0/documents/summaries')).not.toEqual(summaries);
    };

    await change(c1, MICROD, 'stop');
    await c1.control('database', 'compact');
    await change(c2, MICROD, 'destroy');
    await expectEqualCopies(c1);
    await change(c3, MICROD, 'stop');
    await expectEqualCopies(c1);

    await change(c1, previous, 'destroy');
    // The previous release must accept the storage reports of this one.
    await c1.control('database', 'compact');
    await expectEqualCopies(c1);
    await change(c1, MICROD, 'destroy');
    await expectEqualCopies(c1);
    expect(await Promise.all(members.map(nodeOf))).toEqual(nodes);
  });

  it('replaces the damaged node of an upgraded member', async () => {
    await using cluster = await DaemonCluster.form(3, { program: previous });
    const c3 = cluster.member(3);
    const node = await nodeOf(c3);
    await c3.stop();
    flipBit(fileIn(databaseOf(c3), CLOSED));

    c3.nextProgram = MICROD;
    await c3.start();

    await untilHealthy(cluster.members);
    expect(await nodeOf(c3)).not.toBe(node);
  });

  it.runIf(canMount)('keeps accepting writes on disks of four times the database', async () => {
    const [cluster] = await formOnSmallDisks([400, 400, 400], { program: previous });
    await cluster.settled();
    await addBallast(cluster.member(1), 100);
    const writes = `INSERT INTO ballast (body) VALUES (randomblob(20000));
      UPDATE ballast SET body = randomblob(1000) WHERE id <= 512`;

    for (const member of cluster.members) {
      await member.stop();
      member.nextProgram = MICROD;
      await member.start();
      await untilReady(member);
      expect(await sql(member, writes)).toMatchObject({ status: 200 });
    }

    for (let i = 0; i < 300; i += 1)
      expect(await sql(cluster.member(1), writes)).toMatchObject({ status: 200 });
    for (const member of cluster.members) await untilReady(member);
  });
});
