/** A removed member resets itself after the removal has returned, so a stop can overlap the reset. */
import { OnDatabaseClose } from '@microcluster/nest';
import { FAILPOINT_ACTION } from '@microcluster/nest/testing-seam';
import { Injectable } from '@nestjs/common';
import { expect, it } from 'vitest';
import { ItemsAppModule } from '../items.fixture.js';
import { TestCluster } from './index.js';

it('finishes the reset of a removed member before its stop returns', async () => {
  const steps = [];
  let resume;
  const shuttingDown = new Promise((resolve) => (resume = resolve));
  const pauseBeforeWipe = async (point) => {
    steps.push(point);
    if (point === 'reset:closed') await shuttingDown;
  };
  const application = ({ number }) => ({
    module: class Application {},
    global: true,
    imports: [ItemsAppModule],
    providers: [
      { provide: FAILPOINT_ACTION, useValue: pauseBeforeWipe },
      { provide: 'shutdown', useValue: { onApplicationShutdown: () => number === 2 && resume() } },
    ],
    exports: [FAILPOINT_ACTION],
  });
  await using cluster = await TestCluster.create(application, { members: 2 });
  const removed = cluster.member(2);
  await cluster.member(1).client.removeMember(removed.name);
  await expect.poll(() => steps).toContain('reset:closed');

  await cluster.stop(2);

  expect(steps).toContain('reset:completed');
  expect(removed.logs()).toContain("event: 'member-reset'");
  await cluster.start(2);
  await cluster.join(2);
});

it('wipes a removed member whose databaseClose hook waits for the stop', async () => {
  const steps = [];
  let stopMember;
  const stopped = new Promise((resolve) => (stopMember = () => resolve(cluster.stop(2))));
  @Injectable()
  class StopAfterRemoval {
    @OnDatabaseClose()
    stop() {
      stopMember();
      return stopped;
    }
  }
  const application = ({ number }) => ({
    module: class Application {},
    global: true,
    imports: [ItemsAppModule],
    providers: [
      { provide: FAILPOINT_ACTION, useValue: async (point) => void steps.push(point) },
      ...(number === 2 ? [StopAfterRemoval] : []),
    ],
    exports: [FAILPOINT_ACTION],
  });
  await using cluster = await TestCluster.create(application, { members: 2 });

  await cluster.member(1).client.removeMember(cluster.member(2).name);
  await stopped;

  expect(steps).toContain('reset:completed');
});
