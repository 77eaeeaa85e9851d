/** A cluster of three members in this process: forming, replication and failover. */
import { getRepositoryToken } from '@nestjs/typeorm';
import { Repository } from 'typeorm';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { HookLog, Item, ItemsAppModule } from '../items.fixture.js';
import { TestCluster } from './index.js';

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.create(ItemsAppModule, { config: { site: 'north' } });
});

afterAll(async () => {
  await cluster.close();
});

function itemsOf(number: number): Repository<Item> {
  return cluster.member(number).get<Repository<Item>>(getRepositoryToken(Item));
}

describe('a test cluster', () => {
  it('gives each member its own name, address and directory', async () => {
    const members = await cluster.member(1).client.clusterMembers();
    expect(members.map(({ name, address }) => ({ name, address }))).toEqual(
      cluster.members.map(({ name, address }) => ({ name, address })),
    );
    expect(new Set(cluster.members.map((member) => member.stateDir)).size).toBe(3);
    expect(() => cluster.member(4)).toThrow('There is no member 4; the cluster has 3');
  });

  it("runs the application's hooks", () => {
    expect(cluster.member(1).get(HookLog).entries).toEqual([
      'bootstrapped north',
      'n2 joined',
      'n3 joined',
    ]);
  });

  it('replicates what one member writes', async () => {
    await itemsOf(2).save({ name: 'pen' });
    await cluster.until(async () => (await itemsOf(3).countBy({ name: 'pen' })) === 1);
    const response = await cluster
      .member(3)
      .inject({ listener: 'core', peer: { name: 'n2' }, url: '/1.0/items' });
    expect(response.json()).toMatchObject({ metadata: [{ name: 'pen' }] });
  });

  it('elects another leader after a kill, and restarts the killed member', async () => {
    const killed = await cluster.leader();
    await cluster.kill(killed.number);
    expect(killed.state).toBe('killed');
    expect(() => killed.app).toThrow(`Member ${killed.name} is killed`);
    const next = await cluster.leader();
    expect(next.number).not.toBe(killed.number);
    await itemsOf(next.number).save({ name: 'ink' });

    await cluster.start(killed.number);
    expect(await itemsOf(killed.number).countBy({ name: 'ink' })).toBe(1);
  });

  it('transfers leadership when the leader stops', async () => {
    const stopped = await cluster.leader();
    await cluster.stop(stopped.number);
    expect(stopped.state).toBe('stopped');
    expect(stopped.logs()).toContain('leadership-transferred');
    const next = await cluster.leader();
    await itemsOf(next.number).save({ name: 'paper' });
    await cluster.start(stopped.number);
    expect(await itemsOf(stopped.number).countBy({ name: 'paper' })).toBe(1);
  });
});

it('has five voters as soon as it is formed, if its members have that setting', async () => {
  await using five = await TestCluster.create(ItemsAppModule, {
    members: 5,
    daemon: { voters: 5 },
  });

  const members = await five.member(5).client.clusterMembers();

  expect(members.map(({ role }) => role)).toEqual(Array(5).fill('voter'));
});
