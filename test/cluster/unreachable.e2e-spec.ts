/** Tests a cluster of five while a firewall drops the packets of some members. */
import { Module } from '@nestjs/common';
import { MicroclusterModule } from '@microcluster/nest';
import type { ClusterMember } from '@microcluster/nest/client';
import { TestCluster } from '@microcluster/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { BlackHole } from '../support/black-hole.js';
import { eventually } from '../support/eventually.js';

const TIMEOUT_MS = 120_000;
/** Five applications in one process start slowly on a busy machine. */
const FORM_TIMEOUT_MS = 360_000;
/** The longest acceptable response time of `GET /core/1.0/cluster`. */
const MAX_RESPONSE_MS = 3_000;
const NAMES = ['n1', 'n2', 'n3', 'n4', 'n5'];

@Module({ imports: [MicroclusterModule.forRoot({ version: '1.0.0' })] })
class Application {}

let cluster: TestCluster;
const holes: BlackHole[] = [];
const lost: string[] = [];

beforeAll(async () => {
  cluster = await TestCluster.create(Application, { members: 5, limitMs: FORM_TIMEOUT_MS });
}, FORM_TIMEOUT_MS);
afterAll(async () => {
  for (const hole of holes) await hole[Symbol.asyncDispose]();
  await cluster.close();
});

/** Kills members and drops all packets to their addresses, so that the others get no notice. */
async function lose(names: readonly string[]): Promise<void> {
  for (const name of names) {
    const number = NAMES.indexOf(name) + 1;
    await cluster.kill(number);
    holes.push(await BlackHole.at(cluster.member(number).address));
    lost.push(name);
  }
}

/**
 * Waits until the first member lists the members in time, from the leader's table or, without a leader, from its cached
 * copy.
 */
async function listed(table: 'current' | 'earlier'): Promise<ClusterMember[]> {
  return eventually(`a list by the ${table} table`, TIMEOUT_MS, async () => {
    let age: unknown;
    const begun = performance.now();
    const members = await cluster.member(1).client.clusterMembers({
      onHeaders: (headers) => {
        age = headers['age'];
      },
    });
    expect(performance.now() - begun).toBeLessThan(MAX_RESPONSE_MS);
    expect(age === undefined ? 'current' : 'earlier').toBe(table);
    expect(String(age ?? '0')).toMatch(/^\d+$/);
    expect(members.map(({ name, status }) => [name, status])).toEqual(
      NAMES.map((name) => [name, lost.includes(name) ? 'UNREACHABLE' : 'ONLINE']),
    );
    return members;
  });
}

it('lists its members within three seconds, and reports which are unreachable and since when', async () => {
  const roles = await eventually('three voters and two stand-bys', TIMEOUT_MS, async () => {
    const members = await listed('current');
    const having = (role: string) => members.filter((member) => member.role === role);
    expect([having('voter').length, having('stand-by').length]).toEqual([3, 2]);
    return { voters: having('voter'), standBys: having('stand-by') };
  });
  // Lose one voter, and the stand-by that would replace it. Two voters remain.
  const voter = roles.voters.find(({ name }) => name !== 'n1');
  const [standBy] = roles.standBys;
  await lose([voter, standBy].flatMap((member) => member?.name ?? []));
  expect(lost).toHaveLength(2);

  const members = await listed('current');
  const ago = (time: Date) => Date.now() - time.getTime();
  for (const { last_heartbeat } of members.filter(({ name }) => lost.includes(name))) {
    expect(ago(last_heartbeat)).toBeGreaterThan(0);
    expect(ago(last_heartbeat)).toBeLessThan(TIMEOUT_MS);
  }
});

it('accepts writes and issues tokens while it has a quorum', async () => {
  const { client } = cluster.member(1);
  const token = await client.issueToken({ name: 'n6', expire_after: 0n });
  expect(token).not.toBe('');
});

it('lists its members as fast without a quorum, and reports the age of the list', async () => {
  await lose(NAMES.filter((name) => name !== 'n1' && !lost.includes(name)));

  const members = await listed('earlier');
  expect(members.filter(({ role }) => role === 'voter').length).toBeGreaterThanOrEqual(3);
});
