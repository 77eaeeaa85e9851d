import { DqliteDataSource } from '@microcluster/dqlite';
import { Injectable } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import { expect, it } from 'vitest';
import { ClusterLocksModule, Locks } from './locks/index.js';
import { ClusterQueueModule, JobHandler, JobQueue } from './queue/index.js';
import { ClusterSchedule, ClusterScheduleModule, OncePerCluster } from './schedule/index.js';
import { startMember } from './services.fixture.js';
import { ClusterBus } from '@microcluster/nest';

it('sends no write once the last lease is released, however often the workers check', async () => {
  @Injectable()
  class Work {
    @Cron('0 0 1 1 *')
    @OncePerCluster({ name: 'yearly' })
    yearly() {}

    @JobHandler('work')
    work() {}
  }
  const imports = [
    ClusterScheduleModule.forRoot(),
    ClusterLocksModule.forRoot(),
    ClusterQueueModule.forRoot(),
  ];
  const { get, sql } = await startMember({ imports, providers: [Work] });
  await get(Locks).withLock('a', () => get(JobQueue).add('work'));
  await expect.poll(() => get(JobQueue).summaries()).toMatchObject([{ completed: 1 }]);
  await expect.poll(() => sql('SELECT key FROM cluster_leases')).toEqual([]);

  const statements = [];
  get(DqliteDataSource).logger.logQuery = (text) => statements.push(text);
  await expect
    .poll(() => {
      get(ClusterBus).emit('services.lease-ended', { reason: 'expired' });
      get(ClusterBus).emit('services.observe-leases');
      return ['cluster_jobs', 'cluster_schedules', 'ttl_ms'].map(
        (name) => statements.filter((text) => text.includes(name)).length > 2,
      );
    })
    .toEqual([true, true, true]);
  expect(statements.filter((text) => !text.startsWith('SELECT'))).toEqual([]);
  expect(await get(ClusterSchedule).runs('yearly')).toEqual([]);
});
