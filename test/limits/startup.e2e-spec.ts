/** A full database never leaves the operator without a running member. */
import { describe, expect, it } from 'vitest';
import { canMount } from '../../libs/dqlite/src/native/small-disk.fixture.js';
import { sql, WAIT } from '../disk/ballast.js';
import { diagnosisOf } from '../disk/members.js';
import { readiness, untilReady } from '../disk/small-disks.js';
import { canLimitMemory } from '../support/memory-limit.js';
import {
  APPLICATION,
  form,
  insertRows,
  logOf,
  machines,
  untilLogged,
  untilRejected,
  valueOf,
} from './machines.js';

const HOOKS = ['onModuleInit', 'onApplicationBootstrap', 'databaseOpen', 'start'];
const ADVICE = 'Delete rows with .{1,2}microctl sql';

describe.each([
  ['memory', { memory: 400 }, canLimitMemory],
  ['disk space', { disk: 200 }, canMount],
])('a member that is out of %s', (resource, size, canRun) => {
  it.runIf(canRun)('starts its application, or keeps running without it', async () => {
    const { cluster } = await machines([size, {}], APPLICATION);
    const [member, larger] = cluster.members;
    const restartWith = async (SEED_HOOK: string, SEED: string) => {
      expect(await member.stop()).toMatchObject({ code: 0 });
      Object.assign(member.nextEnvironment, { SEED_HOOK, SEED });
      member.spawn();
    };
    await form(cluster, [member]);
    await untilRejected(member, insertRows(1000));
    expect(await untilRejected(member, insertRows(20))).toContain(`MiB of ${resource}`);

    await restartWith('onApplicationBootstrap', 'INSERT OR IGNORE INTO t VALUES (1, 1)');
    await untilReady(member);

    for (const [at, hook] of HOOKS.entries()) {
      await restartWith(hook, insertRows(2000));
      await untilLogged(member, new RegExp(`(start-database-full.*${ADVICE}[^]*){${at + 1}}`));
      expect(await readiness(member)).toMatchObject({ status: 503 });
      expect(await sql(member, 'DELETE FROM t WHERE id = 0')).toMatchObject({ status: 200 });
    }
    expect(await diagnosisOf(member)).toContain('a startup hook needs more room');
    await larger.start();
    await cluster.join(larger);

    const rows = Number(await valueOf(member, 'SELECT count(*) FROM t')) - 4000;
    await member.control('sql', 'DELETE FROM t WHERE id <= 4000');
    await restartWith('onModuleInit', insertRows(2000));
    await untilReady(member);
    expect(await valueOf(member, 'SELECT count(*) FROM t')).toBe(rows + 2000);
  });
});

describe.runIf(canLimitMemory)('a member whose memory is full', () => {
  it('exits once it has the memory that its startup hook needs, and not before', async () => {
    const { cluster, limits } = await machines([{ memory: 400 }], APPLICATION);
    const [[member], [limit]] = [cluster.members, limits];
    await form(cluster, [member]);
    await untilRejected(member, insertRows(1000));
    await member.stop();
    Object.assign(member.nextEnvironment, { SEED_HOOK: 'databaseOpen', SEED: insertRows(3000) });
    member.spawn();
    await untilLogged(member, /start-database-full/);

    limit.resize(410);
    await expect.poll(() => diagnosisOf(member), WAIT).toContain('is enough for 60 MiB');
    expect(await diagnosisOf(member)).toContain('a startup hook needs more room');
    limit.resize(600);

    expect(await member.exit()).toMatchObject({ code: 1 });
    expect(await logOf(member)).toContain('exits to run its startup hooks again');
    await member.start();
    await untilReady(member);
  });

  it('runs its waiting jobs after updates have reached their limit', async () => {
    const { cluster } = await machines([{ memory: 400 }], APPLICATION);
    const [member] = cluster.members;
    const jobs = "SELECT count(*) FROM cluster_jobs WHERE state = 'waiting'";
    member.nextEnvironment['QUEUE'] = 'add';
    await form(cluster, [member]);
    await expect.poll(() => valueOf(member, jobs), WAIT).toBe(300);
    await valueOf(member, insertRows(9000, 'NULL'));
    const enlarge =
      'UPDATE t SET body = randomblob(100000) WHERE id = (SELECT min(id) FROM t WHERE body IS NULL)';
    await untilRejected(member, enlarge);

    await member.stop();
    member.nextEnvironment['QUEUE'] = 'run';
    await member.start();

    await expect.poll(() => valueOf(member, jobs), { ...WAIT, timeout: 30_000 }).toBe(0);
  });
});
