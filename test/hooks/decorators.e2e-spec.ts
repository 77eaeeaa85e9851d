/** Hook decorators and `askLeader()`, as an application uses them. */
import {
  ClusterState,
  MicroclusterModule,
  OnDaemonConfigUpdate,
  OnNewMember,
  OnPostJoin,
  OnPreJoin,
} from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { Injectable, Module } from '@nestjs/common';
import { afterAll, beforeAll, expect, it } from 'vitest';

/** The members run in this process, so they share the list. */
const calls: string[] = [];

@Injectable()
class Hooks {
  @OnPreJoin()
  async beforeJoin({ state }, { site }) {
    const [{ count }] = await state.transaction((manager) =>
      manager.query('SELECT count(*) AS count FROM core_cluster_members'),
    );
    calls.push(`preJoin on ${state.name} at ${site} sees ${count} members`);
  }

  @OnNewMember()
  welcome({ state }, { name }) {
    calls.push(`newMember ${name} on ${state.name}`);
  }

  @OnPostJoin()
  afterJoin({ state }) {
    calls.push(`postJoin on ${state.name}`);
  }

  @OnDaemonConfigUpdate()
  configChanged({ state }, { name, servers }) {
    calls.push(`${state.name} learns that ${name} serves [${Object.keys(servers)}]`);
  }
}

@Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      servers: { web: { public: true, tls: false, serverConfig: { address: '127.0.0.1:3000' } } },
    }),
  ],
  providers: [Hooks],
})
class AppModule {}

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.create(AppModule, { members: 3, form: false });
  await cluster.bootstrap(1);
});
afterAll(() => cluster.close());

it('@OnPreJoin() runs on the joiner with its configuration and the database, before the others are notified', async () => {
  await cluster.join(2, { config: { site: 'east' } });

  expect(calls).toEqual([
    'preJoin on n2 at east sees 2 members',
    'newMember n2 on n1',
    'postJoin on n2',
  ]);
});

it('@OnDaemonConfigUpdate() runs on the other members with the new configuration', async () => {
  await cluster.join(3);
  calls.length = 0;

  await cluster.member(2).client.closeServer('web');

  expect(calls.toSorted()).toEqual(['n1 learns that n2 serves []', 'n3 learns that n2 serves []']);
});

it('askLeader() reaches the leader from every member, also after a failover', async () => {
  const leadersSeenBy = (numbers: number[]) =>
    Promise.all(
      numbers.map(async (number) => {
        const state = cluster.member(number).get(ClusterState);
        return (await state.askLeader((client) => client.serverInfo())).name;
      }),
    );
  await cluster.until(async () =>
    (await cluster.member(1).client.clusterMembers()).every(({ role }) => role === 'voter'),
  );
  const first = await cluster.leader();
  expect(await leadersSeenBy([1, 2, 3])).toEqual([first.name, first.name, first.name]);

  await cluster.kill(first.number);
  const next = await cluster.leader();

  const survivors = [1, 2, 3].filter((number) => number !== first.number);
  expect(await leadersSeenBy(survivors)).toEqual([next.name, next.name]);
});
