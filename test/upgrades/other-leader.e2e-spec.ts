/** Clients of this release under a leader that runs an unpatched libdqlite, as a Go member does. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { TestCluster } from '../../libs/dqlite/src/app/app.fixture.js';
import type { DqliteClient, StatementOptions } from '../../libs/dqlite/src/client/index.js';
import { isDebian } from '../support/debian-library.js';
import { otherBuild } from '../support/other-build.js';

const LOCAL = { consistency: 'local', maxStalenessMs: Infinity } as const;

async function valueOf(client: DqliteClient, options: StatementOptions = {}) {
  return (await client.query('SELECT n FROM counter', [], { ...LOCAL, ...options })).rows[0]?.[0];
}

/** The third member runs the other build, and takes over after the others have confirmed their copies. */
async function start() {
  const library = await otherBuild();
  const cluster = await TestCluster.of(2, { adjustIntervalMs: 30_000, networkLatencyMs: 200 });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const { members } = cluster;
  const clients = members.map(({ app }) => app.client('test', { groupCommit: true, poolSize: 2 }));
  await clients[0].exec('CREATE TABLE counter AS SELECT 0 AS n');
  for (const client of clients) await valueOf(client, { maxStalenessMs: 0 });
  vi.stubEnv('MICROCLUSTER_LIBDQLITE', library);
  const { app } = await cluster.join().finally(() => vi.unstubAllEnvs());
  clients.push(app.client('test'));
  await members[0].app.transfer(app.id);
  return { members: cluster.members, clients };
}

describe.runIf(isDebian)('under a leader on another build', () => {
  it('local reads keep their guarantees, and use the copy again under a pinned leader', async () => {
    const { members, clients } = await start();

    for (let n = 1; n <= 12; n++) {
      if (n === 7) await members[2].app.transfer(members[0].app.id);
      const [writer, other] = [clients[n % 3], clients[(n + 1) % 3]];
      await writer.exec('UPDATE counter SET n = n + 1');
      expect(await valueOf(writer)).toBe(n);
      expect(await valueOf(other, { maxStalenessMs: 0 })).toBe(n);
      expect(await valueOf(other)).toBe(n);
    }

    const before = clients[1].stats.localReads;
    await expect
      .poll(() => valueOf(clients[1]).then(() => clients[1].stats.localReads))
      .not.toBe(before);
    expect(clients[2].stats.localReads).toBe(0);
  });

  it('local reads go to the leader while the database process hangs', async () => {
    const { members, clients } = await start();
    const pid = Number(members[1].host.pid);
    process.kill(pid, 'SIGSTOP');
    onTestFinished(() => void process.kill(pid, 'SIGCONT'));

    expect(await valueOf(clients[1])).toBe(0);
  });
});
