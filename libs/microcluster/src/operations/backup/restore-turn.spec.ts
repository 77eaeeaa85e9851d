import { performance } from '@microcluster/dqlite/internal/timers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { VirtualCluster } from '../../cluster/heartbeat/heartbeat.fixture.js';
import { OBSTACLE_TIMEOUT_MS } from '../../cluster/upgrade/auto-update-lock.js';
import { openFixtureSession } from '../../database/sql/sqlite-session.fixture.js';
import { MembersTable } from '../../database/tables/members-table.js';
import { UpdateLockTable } from '../../database/tables/update-lock-table.js';
import { RestartTurn } from './restore-turn.js';

const { signal } = new AbortController();

it.each([
  ['may still be restarted by SCHEMA_UPDATE', 1, 'it is the turn of m2'],
  ['has only failed to release it', 0, undefined],
])('handles the expired turn of a ready voter that %s', async (_case, newest, obstacle) => {
  const session = await openFixtureSession();
  onTestFinished(() => session.close());
  await VirtualCluster.create(session, ['m1', 'm2', 'm3']);
  await session.execute(`UPDATE core_cluster_members SET schema_external = ? WHERE name = 'm1'`, [
    newest,
  ]);
  const tables = { members: new MembersTable(session), updateLock: new UpdateLockTable(session) };
  await tables.updateLock.replace(undefined, { id: 'first', member: 'm2' });
  const members = (await tables.members.list()).map(({ address }) => ({ address, role: 'voter' }));
  const summary = {
    version: '1',
    database_open: true,
    database_status: '',
    node_responds: true,
    leader: '',
  };
  const client = { ready: async () => undefined, request: async () => summary };
  const turn = new RestartTurn({
    identity: { name: 'm3' },
    runtime: { opened: { view: async () => ({ leader: members[0].address, members }) } },
    coreTables: { read: (work) => work(tables), write: (work) => work(tables) },
    peers: { with: (_address, work) => work(client) },
  });
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());

  expect(await turn.acquire(signal)).toBe('it is the turn of m2');
  now.mockReturnValue(OBSTACLE_TIMEOUT_MS);
  expect(await turn.acquire(signal)).toBe(obstacle);
});
