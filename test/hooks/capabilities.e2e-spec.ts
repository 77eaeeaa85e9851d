/** Checks the table "What a hook can use" of the manual, in successful and in failed operations. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { REPOSITORY } from '../support/programs.js';
import {
  clear,
  clientOf,
  notesOf,
  order,
  program,
  untilNoted,
  untilUninitialized,
} from './hooked-member.js';

const page = readFileSync(join(REPOSITORY, 'docs/reference/hooks.md'), 'utf8');
const [section = ''] = page.slice(page.indexOf('## What a hook can use')).split(/\n## /);
/** Each entry has a hook, a situation, and "Yes" or "No" for the database, the other members and the own routes. */
const TABLE = section
  .split('\n')
  .filter((line) => line.startsWith('| `'))
  .map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim().replaceAll('`', '')),
  )
  .flatMap(([hooks = '', ...cells]) => hooks.split(', ').map((hook) => [hook, ...cells]));

/** What each call of a hook could use, by hook and situation. */
const observed = new Map<string, Set<string>>();
let cluster: DaemonCluster;

/** Runs `operation`, and records the hooks that it has run. `situations` has those of hooks with several rows. */
async function observe(operation: () => Promise<unknown>, situations: Record<string, string> = {}) {
  await operation();
  for (const member of cluster.members) {
    for (const note of notesOf(member)) {
      const [hook = '', usable] = note.split(' can use: ');
      // Heartbeats continue during all operations, and overlap a shutdown.
      if (usable === undefined || (hook === 'heartbeat' && !('heartbeat' in situations))) continue;
      const key = `${hook}: ${situations[hook] ?? 'Always'}`;
      observed.set(key, (observed.get(key) ?? new Set()).add(usable));
    }
    clear(member);
  }
}

async function fail(member: Daemon, step: string, operation: () => Promise<unknown>) {
  order(member, step, 'error');
  await expect(operation()).rejects.toThrow(`${step} failed`);
}

async function crash(member: Daemon, step: string, operation: () => Promise<unknown>) {
  order(member, step, 'SIGKILL');
  await expect(operation()).rejects.toThrow(Error);
  order(member, step);
  await member.kill();
}

beforeAll(async () => {
  cluster = await DaemonCluster.prepare(2, { program, env: { TEST_PROBES: '1', TEST_SEEDS: '1' } });
  const [c1, c2] = cluster.members;
  const uninitialized = { start: 'On a machine that is not a member' };
  const early = { ...uninitialized, preRemove: 'In a rollback, before the database has opened' };
  const late = { ...uninitialized, preRemove: 'In a rollback, after the database has opened' };

  await observe(() => Promise.all([c1.start(), c2.start()]), uninitialized);
  await observe(() => fail(c1, 'postBootstrap', () => c1.bootstrap()), late);
  await observe(() => c1.bootstrap());
  const token = await c1.issueToken('c2');
  await observe(() => fail(c2, 'join:admitted', () => c2.join(token)), early);
  await observe(() => fail(c2, 'postJoin', () => c2.join(token)), late);
  await observe(() => crash(c2, 'postJoin', () => c2.join(token)).then(() => c2.start()), late);
  await observe(() => c2.join(token));
  await observe(() => clientOf(c2).withClient((client) => client.updateDaemonConfig({})));
  const backup = join(cluster.directory, 'backup.mcb');
  await c1.control('backup', backup);
  await observe(() => c1.control('restore', backup, '--yes'));
  order(c1, 'heartbeat', 'error');
  await observe(() => untilNoted(c1, 'heartbeat began'), { heartbeat: 'Always' });
  await observe(() => c2.stop(), { databaseClose: 'At shutdown' });
  await observe(() => c2.start(), { start: 'On a member' });

  const removal = { preRemove: 'In a removal', databaseClose: 'After a removal' };
  await observe(() => fail(c2, 'preRemove', () => clientOf(c1).removeClusterMember('c2')), removal);
  await observe(
    () =>
      clientOf(c1)
        .removeClusterMember('c2')
        .then(() => untilUninitialized(c2)),
    removal,
  );
});
afterAll(() => cluster.close());

it('the table has every hook and situation', () => {
  const rows = TABLE.map(([hook, situation]) => `${hook}: ${situation}`);
  expect(rows.toSorted()).toEqual([...observed.keys()].toSorted());
  const hooks = [...page.matchAll(/^\| `@On\w+\(\)` +\| `(\w+)`/gm)].map(([, hook]) => hook);
  expect(new Set(TABLE.map(([hook]) => hook))).toEqual(new Set(hooks));
});

it.each(TABLE)('%s (%s): database %s, other members %s, own routes %s', (hook, when, ...cells) => {
  const usable = ['database', 'members', 'routes'].filter((_, at) => cells[at] === 'Yes');
  const status = usable.length === cells.length ? ['status'] : [];
  expect(observed.get(`${hook}: ${when}`)).toEqual(new Set([[...status, ...usable].join(' ')]));
});

it("rejects other callers of the application's routes during a hook, and lists the members", async () => {
  const [c1, c2] = cluster.members;
  await c2.stop();
  await c2.start();
  order(c2, 'postJoin', 'wait');
  const joined = cluster.join(c2, c1);
  await untilNoted(c2, 'postJoin began');

  const headers = { 'x-microcluster-hook': 'guessed' };
  await expect(
    clientOf(c2).withClient((client) => client.request('GET', '/1.0/disks', { headers })),
  ).rejects.toMatchObject({ status: 503, message: 'Database is still starting' });
  expect(await cluster.table(c2)).toMatchObject([{ status: 'ONLINE' }, { status: 'ONLINE' }]);

  order(c2, 'postJoin');
  await joined;
});
