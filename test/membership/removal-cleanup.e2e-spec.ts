/** When the hooks of a machine see `ClusterState.wasRemoved`. Each test starts with n3 as a member. */
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ClusterState, MicroclusterModule } from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { Module } from '@nestjs/common';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { FailpointActions } from '../failpoints/failpoint-actions.js';

@Module({})
class Application {}

const failpoints = new FailpointActions();
/** The hooks that have seen a removal, on any member. */
const cleanups: string[] = [];
const record =
  (hook: string) =>
  ({ state }) =>
    void (state.wasRemoved && cleanups.push(hook));
const hooks = { start: record('start'), databaseClose: record('databaseClose') };

let cluster: TestCluster;
const state = () => cluster.member(3).get(ClusterState);
const remove = (force = false) => cluster.member(1).client.removeMember('n3', { force });
const rotate = () => cluster.member(1).client.updateCertificate('cluster');
const untilReset = () =>
  cluster.until(() => state().databaseStatus.text.includes('not yet initialized'));

async function restart(whileStopped = async (): Promise<unknown> => undefined): Promise<void> {
  await cluster.stop(3);
  await whileStopped();
  await cluster.start(3);
}

beforeAll(async () => {
  cluster = await TestCluster.create(
    ({ number }) => ({
      module: Application,
      imports: [
        MicroclusterModule.forRoot({ version: '1.0.0', hooks }),
        ...(number === 3 ? [failpoints.module] : []),
      ],
    }),
    { network: true },
  );
});

beforeEach(async () => {
  if (!state().databaseStatus.open) await cluster.join(3);
  await cluster.until(() => !state().wasRemoved);
  cleanups.length = 0;
});

afterAll(() => cluster.close());

it('reports a removal when the database closes, and at every start until the machine joins again', async () => {
  await remove();
  await untilReset();
  await restart();
  await cluster.join(3);
  await restart();
  expect(cleanups).toEqual(['databaseClose', 'start']);
});

it.each(['reset:begun', 'reset:wiped'] as const)(
  'reports a removal after a crash at %s',
  async (point) => {
    const halted = failpoints.haltAt(point);
    await remove();
    await halted;
    await cluster.kill(3);
    await cluster.start(3);
    expect(cleanups).toContain('start');
  },
);

it('reports a removal to a machine that was off, even after a rotation of the cluster certificate', async () => {
  await restart(() => remove(true).then(rotate));
  expect(cleanups).toEqual(['start']);
});

it('reports a removal during a partition when the partition ends, without a restart', async () => {
  cluster.partition([1, 2], [3]);
  await remove(true);
  await rotate();
  expect(cleanups).toEqual([]);
  cluster.heal();
  await untilReset();
  expect(cleanups).toEqual(['databaseClose']);
});

it('reports nothing to a member that has only missed a rotation', async () => {
  await restart(rotate);
  expect(cleanups).toEqual([]);
});

it('ignores the mark that remains if an earlier release has joined the machine again', async () => {
  await restart(() => writeFile(join(cluster.member(3).stateDir, 'removal.mark'), ''));
  expect(state().databaseStatus.open).toBe(true);
  expect(cleanups).toEqual([]);
});

it('reports nothing with an emptied state directory, even after a failed join', async () => {
  await restart(async () => {
    await rm(cluster.member(3).stateDir, { recursive: true });
    await remove(true);
  });
  failpoints.failAt('join:hook-run');
  await expect(cluster.join(3)).rejects.toThrow('stopped at');
  await restart();
  expect(cleanups).toEqual([]);
});
