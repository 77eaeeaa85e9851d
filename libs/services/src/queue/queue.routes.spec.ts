import { inject } from '@microcluster/testing';
import { expect, it } from 'vitest';
import { UnrecoverableError } from './index.js';
import { start } from './queue.fixture.js';

/** A member with 131 failed jobs, two canceled ones, and a delayed one. */
async function startWithJobs() {
  const member = await start(({ data }) => {
    throw new UnrecoverableError(`=Device ${data.number} is offline`);
  });
  const { queue, app } = member;
  const data = Array.from({ length: 131 }, (_, number) => ({ number, serial: `secret-${number}` }));
  const failed = await queue.addMany(data.map((it) => ({ name: 'work', data: it })));
  await expect.poll(() => queue.summaries()).toMatchObject([{ failed: 131 }]);
  const delayed = [];
  for (let count = 0; count < 3; count++)
    delayed.push(await queue.add('work', 0, { delayMs: 1e7 }));
  for (const { id } of delayed.slice(1)) await queue.cancel(id);
  const send = (path, scopes = ['viewer'], payload = undefined) =>
    inject(app, {
      url: `/core/${path}`,
      actor: { scopes },
      ...(payload && { method: 'POST', payload }),
    });
  const get = async (path, scopes?) => {
    const { metadata, error } = (await send(`features/queue/${path}`, scopes)).json();
    return error || metadata;
  };
  return { failed, send, get };
}

it('lists, searches and exports every job, and shows its data only with data:read', async () => {
  const { failed, send, get } = await startWithJobs();
  const jobs = (query, scopes?) => get(`jobs?queue=work&${query}`, scopes);

  expect(await jobs('')).toMatchObject({ total: 134, rows: { length: 50 } });
  expect(await jobs('state=failed&offset=130')).toMatchObject({
    total: 131,
    rows: [{ id: failed[0].id, error: '=Device 0 is offline' }],
  });
  expect(await jobs('search=DEVICE 13 ')).toMatchObject({ total: 2 });
  expect(await jobs('is.state=canceled&is.attempts=0&min.runAt=2020')).toMatchObject({ total: 2 });
  expect((await jobs('sort=state')).rows[2].state).toBe('delayed');
  expect(await jobs('state=done')).toContain('The state must be one of');

  expect(await jobs('search=secret-77')).toMatchObject({ total: 0 });
  expect(await jobs('contains.data=secret')).toContain('There is no column');
  expect(await jobs('search=secret-77', ['admin'])).toMatchObject({ total: 1 });
  expect(JSON.stringify(await get(`job?id=${failed[0].id}`))).not.toMatch(/secret|stack/);
  expect(await get(`job?id=${failed[0].id}`, ['admin'])).toMatchObject({ data: { number: 0 } });
  for (const path of ['queues', 'jobs?queue=work', 'job?id=1', 'jobs/export?queue=work']) {
    expect(await get(path, ['status'])).toContain('jobs:read');
  }

  const { body } = await send('features/queue/jobs/export?queue=work&state=failed&format=csv');
  expect(body.trim().split('\r\n')).toHaveLength(132);
  expect(body).toContain(`,"'=Device 0 is offline",,false\r\n`);
});

it('counts and deletes failed and canceled jobs separately', async () => {
  const { send, get } = await startWithJobs();
  const clear = async (state, options = {}) =>
    (
      await send('control/commands/queue/clear', ['operator'], { args: ['work', state], options })
    ).json().metadata.message;

  expect(await get('queues')).toMatchObject([{ failed: 131, canceled: 2, delayed: 1 }]);
  expect(await clear('failed', { keepCanceled: true })).toBe('Deleted 131 jobs');
  expect(await get('jobs?queue=work&state=canceled')).toMatchObject({ total: 2 });
  expect(await clear('canceled')).toBe('Deleted 2 jobs');
});
