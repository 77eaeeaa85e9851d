import { ClusterSchedule } from '@microcluster/services/schedule';
import { TestCluster } from '@microcluster/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { AppModule } from '../src/app.module.js';

const notes = { listener: 'web', url: '/notes' };

describe('one member', () => {
  let cluster: TestCluster;

  beforeAll(async () => {
    cluster = await TestCluster.create(AppModule, { members: 1 });
  });

  afterAll(() => cluster.close());

  it('stores a note', async () => {
    const member = cluster.member(1);

    const created = await member.inject({ ...notes, method: 'POST', payload: { text: 'hello' } });

    expect(created.statusCode).toBe(201);
    expect((await member.inject(notes)).json()).toEqual([{ id: 1, text: 'hello' }]);
  });

  it('rejects an empty note', async () => {
    const member = cluster.member(1);

    const response = await member.inject({ ...notes, method: 'POST', payload: { text: '' } });

    expect(response.statusCode).toBe(400);
  });

  it('runs the report job', async () => {
    const schedule = cluster.member(1).get(ClusterSchedule);

    await schedule.runNow('notes-report');

    await expect
      .poll(() => schedule.runs('notes-report', 1), { timeout: 60_000 })
      .toMatchObject([{ outcome: 'finished' }]);
  });
});
