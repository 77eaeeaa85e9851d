/** Join tokens on a real cluster: which name they admit, and how often they can be used. */
import { Module } from '@nestjs/common';
import { ClusterState, MicroclusterModule } from '@microcluster/nest';
import { isClientError } from '@microcluster/nest/client';
import { TestCluster, type TestMember } from '@microcluster/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

/** Members whose hook `preJoin` fails. */
const failing = new Set<string>();
/** Members during whose `preJoin` hook the cluster is upgraded. */
const overtaken = new Set<string>();

@Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      hooks: {
        preJoin: ({ state }) => {
          if (failing.delete(state.name)) throw new Error('out of order');
          if (overtaken.delete(state.name)) return storeRelease(9);
          return undefined;
        },
      },
    }),
  ],
})
class Application {}

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.create(Application, { members: 5, form: false });
  await cluster.bootstrap(1);
});
afterAll(() => cluster.close());

function tokenFor(name: string, anyName = false): Promise<string> {
  return cluster.member(1).client.issueToken({ name, expire_after: 0n, any_name: anyName });
}

/** Joins as `name`, and returns the status and error message of the response. */
async function join(member: TestMember, name: string, token: string): Promise<[number, string]> {
  const { address } = member;
  const control = { bootstrap: false, join_token: token, config: {}, name, address };
  try {
    await member.client.control(control, { timeoutMs: 90_000 });
    return [200, ''];
  } catch (error) {
    if (!isClientError(error)) throw error;
    return [error.status ?? 0, error.message];
  }
}

/** Sets the first member's recorded schema version. */
async function storeRelease(updates: number): Promise<void> {
  const query = `UPDATE core_cluster_members SET schema_external = ${updates} WHERE name = 'n1'`;
  await cluster.member(1).client.request('POST', '/core/internal/sql', { body: { query } });
}

async function members(): Promise<string[]> {
  return (await cluster.member(1).client.clusterMembers()).map(({ name }) => name);
}

describe('a join token', () => {
  it('admits only the name that it was issued for', async () => {
    const [status, text] = await join(cluster.member(2), 'n9', await tokenFor('n2'));
    expect(status).toBe(400);
    expect(text).toMatch(/issued for "n2" but the member asks to join as "n9"/);
    expect(await members()).toEqual(['n1']);
    expect(cluster.member(2).get(ClusterState).databaseStatus.text).toBe(
      'Database is not yet initialized',
    );
    await cluster.member(1).client.revokeToken('n2');
  });

  it("does not admit a name that differs from a member's only in case", async () => {
    const [status, text] = await join(cluster.member(2), 'N1', await tokenFor('N1'));
    expect([status, text]).toEqual([409, expect.stringContaining('differs only in case')]);
    expect(await members()).toEqual(['n1']);
    await cluster.member(1).client.revokeToken('N1');
  });

  it('stays valid after a join fails in a hook, and is spent by a successful join', async () => {
    const token = await tokenFor('n2');
    failing.add('n2');
    expect(await join(cluster.member(2), 'n2', token)).toEqual([500, 'out of order']);
    expect(await join(cluster.member(2), 'n2', token)).toEqual([200, '']);
    expect(await members()).toEqual(['n1', 'n2']);
    const [status, text] = await join(cluster.member(3), 'n2', token);
    expect([status, text]).toEqual([404, expect.stringContaining('CoreTokenRecord not found')]);
  });

  it('stays valid after a join fails because the cluster was upgraded during it', async () => {
    const token = await tokenFor('n3');
    overtaken.add('n3');
    const [status, text] = await join(cluster.member(3), 'n3', token);
    expect([status, text]).toEqual([500, expect.stringContaining("node's version is behind")]);
    await storeRelease(0);
    expect(await cluster.member(1).client.listTokens()).toMatchObject([{ name: 'n3', token }]);
    await cluster.member(1).client.revokeToken('n3');
  });

  it('admits exactly one of two daemons that use it at the same time', async () => {
    const token = await tokenFor('n3');
    const responses = await Promise.all([
      join(cluster.member(3), 'n3', token),
      join(cluster.member(4), 'n3', token),
    ]);
    expect(responses.filter(([status]) => status === 200)).toHaveLength(1);
    expect(responses.filter(([status]) => status === 404 || status === 409)).toHaveLength(1);
    expect(await members()).toEqual(['n1', 'n2', 'n3']);
  });

  it('can be issued for any name', async () => {
    const token = await tokenFor('autoscaler', true);
    expect(await cluster.member(1).client.listTokens()).toMatchObject([
      { name: 'autoscaler', any_name: true },
    ]);
    expect(await join(cluster.member(5), 'worker-7', token)).toEqual([200, '']);
    expect(await members()).toEqual(['n1', 'n2', 'n3', 'worker-7']);
  });
});
