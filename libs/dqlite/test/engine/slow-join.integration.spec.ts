/** Tests the roles while a new member loads the log over a slow link. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { Relay } from '../faults/relay.fixture.js';
import { freeAddress } from '../../src/native/node.fixture.js';
import { DqliteProcess } from '../../src/process/dqlite-process.js';
import { timeLimit } from '../../src/time-limit.js';
import { rolesOf, TestCluster } from '../../src/app/app.fixture.js';

const MB = 1_000_000;
const OPTIONS = { networkLatencyMs: 200 };

/** Adds a member behind 4 Mbit/s to a cluster with 6 MB, and returns when it has received a third of that. */
async function joinSlowly(cluster) {
  const client = cluster.members[0].app.client('test');
  await client.exec('CREATE TABLE t (a)');
  for (let i = 0; i < 24; i += 1)
    await client.exec('INSERT INTO t VALUES (randomblob(?))', [MB / 4]);
  const address = await freeAddress();
  const relay = await Relay.to(address);
  onTestFinished(() => relay.close());
  relay.link = { bytesPerSecond: MB / 2, delayMs: 50 };
  const host = new (class extends DqliteProcess {
    start(options, ...rest) {
      return super.start({ ...options, address }, ...rest);
    }
  })();
  const join = cluster.members.map((member) => member.address);
  const member = await cluster.open(relay.address, cluster.directory(), { host, join });
  cluster.members.push(member);
  await expect.poll(() => relay.sentBytes).toBeGreaterThan(2 * MB);
  return { member, client };
}

describe('a third member on a slow link', () => {
  it('leaves the cluster at one voter until it has the log, and is then ready as a voter', async () => {
    await using cluster = await TestCluster.of(2, OPTIONS);
    const [{ app }] = cluster.members;

    const { member } = await joinSlowly(cluster);

    expect(await rolesOf(cluster, app)).toEqual(['voter', 'stand-by', 'stand-by']);
    await member.app.ready(timeLimit(60_000));
    expect(await rolesOf(cluster, app)).toEqual(['voter', 'voter', 'voter']);
  });

  it('does not make the second member necessary if it fails while loading', async () => {
    await using cluster = await TestCluster.of(1, OPTIONS);
    let rounds = 0;
    const second = await cluster.join({ onRound: () => void (rounds += 1) });
    const { member, client } = await joinSlowly(cluster);

    await member.app.close();
    rounds = 0;
    await expect.poll(() => rounds).toBeGreaterThan(20);
    await second.app.close();

    await expect(client.exec('DELETE FROM t')).resolves.toMatchObject({ rowsAffected: 24 });
  });
});
