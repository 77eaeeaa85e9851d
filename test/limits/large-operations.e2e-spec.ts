/** Operations that are too large for a member's memory or disk, and ones that just fit. */
import { truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { canMount } from '../../libs/dqlite/src/native/small-disk.fixture.js';
import { runOrThrow } from '../../libs/engine/support/run.mjs';
import { MIB, sql, WAIT } from '../disk/ballast.js';
import { diagnosisOf } from '../disk/members.js';
import { untilReady } from '../disk/small-disks.js';
import { canLimitMemory } from '../support/memory-limit.js';
import { runProgram } from '../support/programs.js';
import {
  CREATE,
  fill,
  form,
  insertRows,
  logOf,
  machines,
  ROWS,
  sizeOf,
  untilRejected,
  valueOf,
} from './machines.js';

const TABLES = "SELECT count(*) FROM sqlite_master WHERE name = 't'";

describe.runIf(canLimitMemory)('with little memory', () => {
  it('refuses a restore, an import and a transaction that one follower could not hold', async () => {
    const { cluster, limits } = await machines(
      [2000, 360, 2000, 2000].map((memory) => ({ memory })),
    );
    const [c1, c2, c3, source] = cluster.members;
    const backup = join(cluster.directory, 'large.mcb');
    await Promise.all([form(cluster, [c1, c2, c3]), form(cluster, [source])]);
    await fill(source, 150);
    await source.control('backup', backup);

    const refusal =
      /c2 needs 3\d\d MiB of free memory, but it has only \d+ MiB. Nothing was changed/;
    expect((await c1.tryControl('restore', backup, '--yes')).err).toMatch(refusal);
    expect((await c1.tryControl('import', backup)).err).toMatch(refusal);
    const rollback = /rolled back, because the transaction changes more than \d+ MiB/;
    const script = `${CREATE};\n${`${insertRows(1000)};\n`.repeat(40)}`;
    const command = ['--state-dir', c1.stateDir, 'sql', '--transaction', '-'];
    expect((await runProgram('microctl', command, process.env, script)).err).toMatch(rollback);
    const response = await sql(c2, `BEGIN; ${script} COMMIT`);
    expect(response).toMatchObject({ status: 507, error: expect.stringMatching(rollback) });

    expect(await valueOf(c1, TABLES)).toBe(0);
    await fill(c1, 20);
    expect(limits.map(({ kills }) => kills)).toEqual([0, 0, 0, 0]);
  });

  it.each([
    ['small', 1000, 4000],
    ['large', 4, 1_000_000],
  ])('returns most of its database in %s rows to several operators', async (_, count, bytes) => {
    const { cluster, limits } = await machines([{ memory: 512 }]);
    const [c1] = cluster.members;
    await form(cluster, [c1]);
    await valueOf(c1, CREATE);
    let rows = 0;
    for (; (await sizeOf(c1)) < 85; rows += count)
      await valueOf(c1, insertRows(count, `hex(randomblob(${bytes / 2}))`));

    const [, dump] = await Promise.all([
      valueOf(c1, 'SELECT * FROM t'),
      c1.request('GET', '/core/control/sql'),
      valueOf(c1, 'SELECT * FROM t ORDER BY id DESC'),
    ]);
    expect((dump.metadata as { text: string }).text.match(/^INSERT INTO t /gm)).toHaveLength(rows);
    expect(await sql(c1, 'DELETE FROM t RETURNING *')).toMatchObject({ status: 400 });

    expect(await valueOf(c1, 'SELECT count(*) FROM t')).toBe(rows);
    expect(limits[0].kills).toBe(0);
  });

  it('refuses an oversized row to several operators at once', async () => {
    const { cluster, limits } = await machines([{ memory: 512 }]);
    const [c1] = cluster.members;
    await form(cluster, [c1]);
    await valueOf(c1, CREATE);
    await valueOf(c1, insertRows(1, 'zeroblob(50e6)'));

    const replies = await Promise.all(Array.from({ length: 4 }, () => sql(c1, 'SELECT * FROM t')));
    expect(replies.map(({ status }) => status)).toEqual([400, 400, 400, 400]);
    expect(limits[0].kills).toBe(0);
  });

  it('rejects new rows through a member that is much smaller than the others', async () => {
    const { cluster, limits } = await machines([400, 2000, 2000].map((memory) => ({ memory })));
    const [c1, c2] = cluster.members;
    await form(cluster, cluster.members);
    await valueOf(c1, CREATE);

    expect(await untilRejected(c1, insertRows(100))).toContain('this member has only 144 MiB');

    await valueOf(c2, insertRows(100));
    expect(limits[0].kills).toBe(0);
  });

  it('warns while a restore over the present data works, and refuses one that would be rolled back', async () => {
    const { cluster, limits } = await machines([{ memory: 512 }]);
    const [c1] = cluster.members;
    const backup = join(cluster.directory, 'nightly.mcb');
    await form(cluster, [c1]);
    await fill(c1, 48);
    expect(await diagnosisOf(c1)).not.toContain('"memory"');

    while (!(await diagnosisOf(c1)).includes('into a new cluster'))
      await valueOf(c1, insertRows(1000));
    await c1.control('backup', backup);
    await c1.control('restore', backup, '--yes');

    while ((await sizeOf(c1)) < 90) await valueOf(c1, insertRows(1000));
    await c1.control('backup', `${backup}.later`);
    expect((await c1.tryControl('restore', `${backup}.later`, '--yes')).err).toMatch(
      /needs 1\d\d MiB of free memory.*Nothing was changed.*use a new cluster/,
    );
    expect(limits[0].kills).toBe(0);
  });

  it('warns before the limit and beyond it, and recovers through a delete and a compaction', async () => {
    const { cluster, limits } = await machines([{ memory: 1000 }]);
    const [[c1], [limit]] = [cluster.members, limits];
    const restartWith = async (mebibytes: number) => {
      await c1.stop();
      limit.resize(mebibytes);
      await c1.start();
      await untilReady(c1);
    };
    await form(cluster, [c1]);
    await fill(c1, 160);
    expect(await diagnosisOf(c1)).not.toContain('"memory"');

    await restartWith(700);
    expect(await diagnosisOf(c1)).toMatch(
      /"warning".*The database has 16\d MiB, and the memory of c1 is enough for 177 MiB/,
    );

    // Version 0.4 accepted that much.
    await restartWith(520);
    expect(await diagnosisOf(c1)).toMatch(
      /"critical".*could not restore a backup of this size.*at least 7\d\d MiB/,
    );
    await expect.poll(() => sql(c1, insertRows(1)), WAIT).toMatchObject({ status: 507 });

    await valueOf(c1, 'DELETE FROM t WHERE id > 12000');
    await c1.control('database', 'compact');
    await expect.poll(() => sql(c1, insertRows(1000)), WAIT).toMatchObject({ status: 200 });
    await expect.poll(() => diagnosisOf(c1), WAIT).not.toContain('"memory"');
    expect(limit.kills).toBe(0);
  });

  it('counts the page cache as free, and skips a dry run that does not fit', async () => {
    const { cluster, limits } = await machines([{ memory: 600 }, { memory: 600 }]);
    const [c1] = cluster.members;
    await form(cluster, cluster.members);
    await fill(c1, 116);
    const readTwice = 'head -c 250M /dev/zero > "$0"; sync "$0"; cksum "$0" "$0" "$0"';
    const [command, ...args] = [...limits[0].prefix, 'sh', '-c', readTwice];
    await runOrThrow(command, [...args, join(cluster.directory, 'uploads')]);

    expect(await diagnosisOf(c1)).toContain('the memory of c1 is enough for 137 MiB');

    await c1.stop();
    c1.nextEnvironment['ITEMS_RELEASE'] = '2';
    await c1.start();
    await untilReady(c1);
    expect(await logOf(c1)).toMatch(/schema-trial-skipped.*MiB of memory/);
    expect(limits[0].kills).toBe(0);
  });
});

it('refuses a file that is too large for one transaction before its upload', async () => {
  const { cluster } = await machines([{}]);
  const [c1] = cluster.members;
  const file = join(cluster.directory, 'huge.db');
  const header = Buffer.alloc(100);
  header.write('SQLite format 3');
  header.writeUInt16BE(4096, 16);
  header.writeUInt32BE(4400 * 256, 28);
  await writeFile(file, header);
  await truncate(file, 4400 * MIB);
  await form(cluster, [c1]);
  const refusal =
    /writes 4400 MiB in one transaction, but a transaction can change at most 4086 MiB/;

  expect((await c1.tryControl('import', file)).err).toMatch(refusal);
  expect(await c1.request('POST', `/core/control/restore?data_size=${4400 * MIB}`)).toMatchObject({
    status: 409,
    error: expect.stringMatching(refusal),
  });
});

describe.runIf(canMount)('with little disk space', () => {
  it('restores, imports and migrates data that fits only because it can be compressed', async () => {
    const { cluster } = await machines([{ disk: 300 }]);
    const [c1] = cluster.members;
    const backup = join(cluster.directory, 'large.mcb');
    const deleteAll = async () => {
      await valueOf(c1, 'DROP TABLE t');
      await c1.control('database', 'compact');
    };
    await form(cluster, [c1]);
    await valueOf(c1, CREATE);
    while ((await sizeOf(c1)) < 130) await valueOf(c1, insertRows(1000, ROWS.compressible));
    const rows = Number(await valueOf(c1, 'SELECT count(*) FROM t'));
    await c1.control('backup', backup);

    await deleteAll();
    await c1.control('restore', backup, '--yes');
    await valueOf(c1, insertRows(1));
    expect(await valueOf(c1, 'SELECT count(*) FROM t')).toBe(rows + 1);

    await deleteAll();
    await c1.control('import', backup, '--replace');
    expect(await valueOf(c1, 'SELECT count(*) FROM t')).toBe(rows);

    await deleteAll();
    await valueOf(c1, `${CREATE}; ${insertRows(rows, ROWS.compressible)}`);
    await valueOf(c1, 'DELETE FROM t');
    expect(await sql(c1, insertRows(rows))).toMatchObject({ status: 507 });
  });
});
