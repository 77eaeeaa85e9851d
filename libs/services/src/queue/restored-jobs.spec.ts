/** A restore keeps what an operator has decided about queues and jobs since the backup. */
import { expect, it } from 'vitest';
import { captureLog, startMember, untilAborted } from '../services.fixture.js';
import { start } from './queue.fixture.js';

const LATER = { delayMs: 3_600_000 };

async function noticesOf({ admin }, backup: string) {
  let notices;
  await admin().restore(backup, { onPreview: (preview) => void ({ notices } = preview) });
  return notices;
}

it('keeps the pauses of the cluster and of the backup', async () => {
  const { queue, backUp, admin, sql } = await start();
  await queue.pause('earlier');
  const backup = await backUp();
  await queue.resume('earlier');
  await queue.pause('work');

  await admin().restore(backup);

  const paused = await sql('SELECT name FROM cluster_paused_queues ORDER BY 1');
  expect(paused).toEqual([{ name: 'earlier' }, { name: 'work' }]);
});

it('does not run the jobs that were canceled after the backup', async () => {
  captureLog();
  const { queue, backUp, admin, data, until } = await start(
    (job) => job.data === 'active' && untilAborted(job.signal),
    { concurrency: 1 },
  );
  const unique = { uniqueKey: 'key', onDuplicate: 'replace' };
  const active = await queue.add('work', 'active', unique);
  await expect.poll(data).toEqual(['active']);
  const canceled = [
    await queue.add('work', 'successor', unique),
    await queue.add('work', 'waiting'),
    await queue.add('work', 'delayed', LATER),
    active,
  ];
  const kept = await queue.add('work', 'kept', LATER);
  const backup = await backUp();
  for (const { id } of canceled) await queue.cancel(id);
  await until(active.id, 'failed');

  await admin().restore(backup);

  for (const { id } of canceled)
    await expect.poll(() => queue.get(id)).toMatchObject({ state: 'failed', canceled: true });
  await queue.runNow(kept.id);
  await until(kept.id, 'completed');
  expect(data()).toEqual(['active', 'kept']);
});

it('does not run the jobs that were deleted after the backup, even after another restore', async () => {
  const member = await start();
  const { queue, admin } = member;
  const earlier = await member.backUp();
  const names = ['removed', 'cleared', 'canceled', 'canceled-and-removed', 'kept'];
  const jobs = await queue.addMany(names.map((name) => ({ name, options: { attempts: 1 } })));
  const backup = await member.backUp();
  await queue.remove(jobs[0].id);
  await queue.clear('cleared', 'waiting');
  for (const { id } of jobs.slice(2, 4)) await queue.cancel(id);
  await queue.remove(jobs[3].id);
  await admin().restore(earlier);

  expect(await noticesOf(member, backup)).toEqual([
    '1 job in the backup will run after the restore.',
    '2 jobs in the backup will run only if you retry them, because they were deleted since.',
  ]);

  await admin().restore(backup);
  const unfinished = await member.sql(
    'SELECT name, attempts FROM cluster_jobs WHERE finished_at IS NULL',
  );
  expect(unfinished).toEqual([{ name: 'kept', attempts: 0 }]);
  expect([await queue.retryFailed('cleared'), await queue.retryFailed('canceled')]).toEqual([1, 0]);
});

it('says in the preview how many jobs will run', async () => {
  const member = await start();
  const { queue } = member;
  await queue.waitFor((await queue.add('work', 'finished')).id);
  await queue.addMany(Array.from({ length: 1_200 }, () => ({ name: 'unhandled' })));
  await queue.add('held');
  const canceled = await queue.add('work', 'canceled', LATER);
  const spent = await queue.add('work', 'spent', { ...LATER, attempts: 1 });
  const backup = await member.backUp();
  await queue.pause('held');
  await queue.cancel(canceled.id);
  await queue.runNow(spent.id);
  await queue.waitFor(spent.id);

  expect(await noticesOf(member, backup)).toEqual([
    '1200 jobs in the backup will run after the restore.',
    '1 job in the backup will run when its paused queue is resumed.',
  ]);
});

it('has no notice for a backup without a queue, and keeps the pauses', async () => {
  const [plain, member] = [await startMember({}), await start()];
  await member.queue.pause('work');

  expect(await noticesOf(member, await plain.backUp())).toBeUndefined();

  expect(await member.sql('SELECT name FROM cluster_paused_queues')).toEqual([{ name: 'work' }]);
});
