/** Tests the schedule in a cluster with more members than react to every event. */
import { Injectable } from '@nestjs/common';
import { Interval } from '@nestjs/schedule';
import { expect, it, vi } from 'vitest';
import { startCluster } from '../services.fixture.js';
import { ClusterScheduleModule, OncePerCluster } from './index.js';
import { ScheduleRunner } from './schedule-runner.js';

const WAIT = { timeout: 60_000 };

it('leaves the claims to the member that has run the job last, until that member stops', async () => {
  const runs: string[] = [];
  const cluster = await startCluster(
    ({ name }) => {
      @Injectable()
      class Jobs {
        @Interval(100)
        @OncePerCluster()
        tick() {
          runs.push(name);
        }
      }
      return { imports: [ClusterScheduleModule.forRoot()], providers: [Jobs] };
    },
    { members: 6 },
  );
  const claims = vi.spyOn(ScheduleRunner.prototype, 'claim');
  const before = runs.length;

  await expect.poll(() => runs.length - before, WAIT).toBeGreaterThan(30);
  // If all members claimed every time, there would be six claims for each run.
  expect(claims.mock.calls.length).toBeLessThan(2 * (runs.length - before));
  claims.mockRestore();

  const last = runs.at(-1);
  await cluster.members.find(({ name }) => name === last).stop();
  await expect.poll(() => runs.at(-1), WAIT).not.toBe(last);
});
