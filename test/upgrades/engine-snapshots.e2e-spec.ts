/** An unpatched libdqlite and the pinned engine exchange snapshots. Bare nodes can take one every few entries; daemons cannot. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DqliteClient, DqliteProcess, dialTcp } from '@microcluster/dqlite';
import { BOOTSTRAP_ID, LeaderConnector } from '@microcluster/dqlite/internal';
import { expect, it, onTestFinished, vi } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { isDebian } from '../support/debian-library.js';
import { eventually } from '../support/eventually.js';
import { otherBuild } from '../support/other-build.js';

const SNAPSHOT = { threshold: 16, trailing: 16 };
const TIMEOUT_MS = 120_000;
const PINNED = '';

it.runIf(isDebian)('a node catches up from the snapshots of the other library', async () => {
  const old = await otherBuild();
  const root = await mkdtemp(join(tmpdir(), 'microcluster-test-'));
  const nodes = (await freeAddresses(3)).map((address, at) => ({
    id: at === 0 ? BOOTSTRAP_ID : BigInt(at + 1),
    address,
    role: 'voter' as const,
    directory: join(root, String(at)),
    host: new DqliteProcess(),
  }));
  type Node = (typeof nodes)[number];
  const reach = { dial: dialTcp, servers: () => nodes };
  const client = new DqliteClient({ ...reach, database: 'test', deadlineMs: TIMEOUT_MS });
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await client.close();
    await Promise.all(nodes.map(({ host }) => host.stop()));
    await rm(root, { recursive: true, force: true });
  });

  const start = async ({ id, address, directory, host }: Node, library: string) => {
    vi.stubEnv('MICROCLUSTER_LIBDQLITE', library);
    await mkdir(directory, { recursive: true });
    await host.start({ id, address, directory, transport: { kind: 'tcp' }, snapshot: SNAPSHOT });
  };
  // Reads go to the leader, so a node must lead for its own copy to be checked.
  const makeLeader = (node: Node) =>
    eventually(`${node.address} to lead`, TIMEOUT_MS, async () => {
      const leader = await new LeaderConnector(reach).connect();
      if (leader.address !== node.address) await leader.transfer(node.id).catch(() => undefined);
      leader.close();
      expect(leader.address).toBe(node.address);
    });
  let written = 0;
  const move = async (node: Node, library: string) => {
    await makeLeader(nodes.find((other) => other !== node) ?? node);
    await node.host.stop();
    for (const end = written + 4 * SNAPSHOT.threshold; written < end; written += 1) {
      await client.exec('REPLACE INTO t VALUES (?, randomblob(2000))', [written], {
        idempotent: true,
      });
    }
    await start(node, library);
    await makeLeader(node);
    expect((await client.query('SELECT count(*) FROM t')).rows).toEqual([[written]]);
    expect((await client.query('PRAGMA integrity_check')).rows).toEqual([['ok']]);
  };

  for (const node of nodes) await start(node, old);
  const founder = await new LeaderConnector(reach).connect();
  for (const { id, address } of nodes.slice(1)) {
    await founder.add(id, address);
    await founder.assign(id, 'voter');
  }
  founder.close();
  await client.exec('CREATE TABLE t (id INTEGER PRIMARY KEY, body)');

  for (const node of nodes) await move(node, PINNED);
  for (const node of nodes.slice(0, 1)) await move(node, old);
});
