/** Credentials, locks and diagnostics on a leader that has lost its quorum. Each test continues the previous one. */
import { CredentialSync } from '../../libs/microcluster/dist/auth/credentials/credential-sync.js';
import { DqliteDataSource } from '@microcluster/dqlite';
import { ClusterState, Metrics, RequireScope, UserLogins } from '@microcluster/nest';
import { ClusterLockStore, Locks, ClusterLocksModule } from '@microcluster/services/locks';
import { ClusterQueueModule } from '@microcluster/services/queue';
import { TestCluster } from '@microcluster/testing';
import { Controller, Get, Module } from '@nestjs/common';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Client, PASSWORD, UsersApplication } from './protected-application.js';

@Controller('profile')
class ProfileController {
  @Get()
  @RequireScope('authenticated')
  read(): string {
    return 'private';
  }
}

@Module({
  imports: [UsersApplication, ClusterLocksModule.forRoot(), ClusterQueueModule.forRoot()],
  controllers: [ProfileController],
})
class Application {}

let cluster: TestCluster;
let leader: Client;
let follower: Client;
let session: string;
let token: string;

beforeAll(async () => {
  cluster = await TestCluster.create(Application, {
    network: true,
    // With this latency, a leader that is cut off keeps leading until the tests end.
    daemon: { networkLatencyMs: 10_000, typeorm: { consistency: 'leader' } },
  });
  leader = new Client(await cluster.leader());
  follower = new Client(cluster.running.find((member) => member !== leader.member));
  session = await leader.addUser('alice', 'admin');
  token = await leader.createToken(session, 'script', 'admin');
  await leader.member.get(ClusterLockStore).acquire('disk', 'owner', 600_000);
});

afterAll(() => cluster.close());

describe('a member that has a quorum, but misses notifications', () => {
  beforeAll(() => {
    const sync = follower.member.get(CredentialSync);
    vi.spyOn(sync, 'receive').mockResolvedValue();
    vi.spyOn(sync, 'reconcile').mockResolvedValue();
  });

  it.each([
    ['a logout', 401, (own: string) => leader.metadata(own, 'DELETE /core/1.0/sessions/current')],
    ['a removal', 401, (_, name) => leader.local(`DELETE /core/1.0/users/${name}`)],
    [
      'a new password',
      401,
      (_, name) => leader.local(`PUT /core/1.0/users/${name}`, { password: `new ${PASSWORD}` }),
    ],
    [
      'a new role',
      403,
      (_, name) => leader.local(`PUT /core/1.0/users/${name}`, { scopes: ['status'] }),
    ],
  ])('applies %s to the next read of a session', async (change, status, apply) => {
    const name = change.replaceAll(' ', '-');
    const own = await leader.addUser(name, 'admin');
    expect(await follower.status(own, 'GET /things')).toBe(200);

    await apply(own, name);

    expect(await follower.status(own, 'GET /things')).toBe(status);
  });

  it('rejects the revoked session of a login link, and its hand-over code', async () => {
    const link = { name: 'ops', scopes: ['admin'] };
    const { code } = await leader.local('POST /core/control/login-links', link);
    const own = (await leader.metadata(undefined, 'POST /core/1.0/sessions', { code })).token;
    const links = await leader.metadata(own, 'POST /core/1.0/sessions/current/hand-overs');
    const { url } = links.find(({ member }) => member === follower.member.name);

    await leader.metadata(own, 'DELETE /core/1.0/sessions/current');

    expect(await follower.status(undefined, 'POST /core/1.0/sessions', { code: url })).toBe(401);
    expect(await follower.status(own, 'GET /things')).toBe(401);
  });

  it('rejects a revoked API token, even for the status', async () => {
    const own = await leader.createToken(session, 'monitor', 'admin');
    expect(await follower.status(own, 'GET /core/1.0/cluster')).toBe(200);

    await leader.local('DELETE /core/1.0/api-tokens/monitor');

    expect(await follower.status(own, 'GET /core/1.0/cluster')).toBe(401);
  });
});

describe.concurrent('a leader that is cut off, in an application that reads from the leader', () => {
  const atLeaderLevel = <T>(work: () => Promise<T>) =>
    leader.member
      .get(DqliteDataSource)
      .withOptions({ consistency: 'leader', deadlineMs: 1_000 }, work);

  beforeAll(() => {
    const others = cluster.running.filter((member) => member !== leader.member);
    cluster.partition(others.map(({ number }) => number));
  });

  it('still answers the reads of the application', async () => {
    await expect(leader.member.get(DqliteDataSource).query('SELECT 1')).resolves.toHaveLength(1);
  });

  it.each(['GET /things', 'PUT /things/1', 'GET /profile', 'GET /core/1.0/users'])(
    'accepts no API token for %s',
    async (route) => {
      expect(await leader.status(token, route)).toBe(503);
    },
  );

  it('checks no password', async () => {
    const login = { name: 'alice', password: PASSWORD };
    await expect(
      atLeaderLevel(() => leader.member.get(UserLogins).logIn(login, { source: '10.1.0.1' })),
    ).rejects.toMatchObject({ status: 503 });
  });

  it.each<[string, () => Promise<unknown>]>([
    ['the held locks', () => leader.member.get(Locks).list()],
    ['API extensions', () => leader.member.get(ClusterState).allMembersHaveExtension('any')],
  ])('does not report %s', async (_, call) => {
    await expect(atLeaderLevel(call)).rejects.toMatchObject({ driverError: { code: 'TIMEOUT' } });
  });

  it('accepts a session from its cache', async () => {
    expect(await leader.status(session, 'GET /things')).toBe(200);
  });

  it('reads the current member list for an API token', async () => {
    const response = await leader.send(token, 'GET /core/1.0/cluster');
    expect(response.json().metadata).toHaveLength(3);
    expect(response.headers).not.toHaveProperty('age');
  });

  it('reads its report and its metrics from the database', async () => {
    const report = await leader.local('GET /core/internal/report');
    expect(report).toMatchObject({ database_size: expect.any(Number) });
    expect(report.findings ?? []).toEqual([]);
    const metrics = await leader.member.get(Metrics).registry.metrics();
    expect(metrics).not.toMatch(/^microcluster_locks_held/m);
  });

  it('reads the audit log', async () => {
    expect(await leader.local('GET /core/1.0/audit')).toMatchObject({ complete: true });
  });
});
