import { afterAll, beforeAll, expect, it } from 'vitest';
import { TestCluster } from '../support/cluster.js';
import { lostWrites, Writer } from '../support/writer.js';

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.form(3);
  await cluster.settled();
});
afterAll(() => cluster.close());

it('transfers leadership from any member, and loses no acknowledged write', async () => {
  const writers = cluster.members.map((member) => new Writer(member, member.name));
  try {
    // The leader, the successor and the third member each receive a request.
    for (let round = 0; round < 3; round += 1) {
      await Promise.all(writers.map((writer) => writer.progress(5)));
      const leader = await cluster.leader();
      const others = cluster.members.filter((member) => member !== leader);
      const through = [leader, ...others][round] ?? leader;
      const member = others[0]?.name;
      const response = await through.request('POST', '/core/1.0/leader', { member });
      expect(response).toMatchObject({ status: 200, metadata: { leader: member } });
      expect((await cluster.leader()).name).toBe(member);
    }
    await Promise.all(writers.map((writer) => writer.progress(5)));
  } finally {
    await Promise.all(writers.map((writer) => writer.stop()));
  }
  const acknowledged = writers.flatMap((writer) => writer.acknowledged);
  expect(await lostWrites(cluster.member(1), acknowledged)).toEqual([]);
});

it('rejects an offline voter, and chooses the other one if no name is given', async () => {
  const leader = await cluster.leader();
  const [offline, online] = cluster.members.filter((member) => member !== leader);
  await offline?.kill();
  expect(await leader.tryControl('cluster', 'transfer-leadership', `${offline?.name}`)).toEqual({
    code: 1,
    out: '',
    err: `Error: Cannot transfer leadership: "${offline?.name}" is offline or shutting down; choose ${online?.name}\n`,
  });
  expect(await leader.control('cluster', 'transfer-leadership')).toBe(
    `${online?.name} is now the leader\n`,
  );
});
