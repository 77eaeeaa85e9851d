/** 'Move a cluster to the pinned engine' in docs/how-to/upgrade.md, on real daemons under write load. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DqliteConnection, dialTunnel } from '@microcluster/dqlite';
import { expect, it, onTestFinished } from 'vitest';
import { segmentsOf, snapshotsOf } from '../../libs/dqlite/src/native/raft-files.js';
import { TestCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { debian12LibraryFile } from '../support/debian-library.js';
import { eventually } from '../support/eventually.js';
import { identityOf } from '../support/leader.js';
import { databaseLibraries } from '../support/mapped-libraries.js';
import { lostWrites, Writer } from '../support/writer.js';

const TEST_TIMEOUT_MS = 900_000;
const STEP_TIMEOUT_MS = 300_000;
const REQUEST_TIMEOUT_MS = 15_000;

interface Library {
  /** The value of `MICROCLUSTER_LIBDQLITE`. */
  readonly setting: string;
  /** Part of the path that the database process maps. */
  readonly path: string;
}

const PINNED: Library = { setting: '', path: '/node_modules/@microcluster/engine-' };

async function debian12Library(): Promise<Library> {
  const file = await debian12LibraryFile();
  return { setting: file, path: file };
}

/** The range of log entries in closed segments, and the last entry in a snapshot. */
async function logOf({ stateDir }: Daemon) {
  const names = await readdir(join(stateDir, 'database'));
  const closed = segmentsOf(names).filter((segment) => segment.kind === 'closed');
  return {
    first: Number(closed[0]?.first ?? 0),
    last: Number(closed.at(-1)?.last ?? 0),
    snapshot: Math.max(0, ...snapshotsOf(names).map(({ index }) => Number(index))),
  };
}

/** Waits until a stopped member can only catch up from a snapshot. */
async function waitForCompaction(cluster: TestCluster, stopped: Daemon): Promise<void> {
  const { last } = await logOf(stopped);
  await eventually('the other members to compact their logs', STEP_TIMEOUT_MS, async () => {
    for (const other of cluster.members.filter((member) => member !== stopped)) {
      expect((await logOf(other)).first).toBeGreaterThan(last + 1);
    }
  });
}

/** Reads go to the leader, so a member must lead for its own copy to be checked. */
async function makeLeader(cluster: TestCluster, member: Daemon): Promise<void> {
  await eventually(`${member.name} to lead`, STEP_TIMEOUT_MS, async () => {
    const leader = await cluster.leader();
    if (leader === member) return;
    const tls = await identityOf(leader);
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const connection = await DqliteConnection.connect({
      dial: (address) => dialTunnel({ ...tls, address, signal }),
      address: leader.address,
      signal,
    });
    try {
      const node = (await connection.cluster({ signal })).find(
        ({ address }) => address === member.address,
      );
      if (node !== undefined) await connection.transfer(node.id, { signal });
    } finally {
      connection.close();
    }
    throw new Error(`${leader.name} was the leader`);
  });
}

// libdqlite 1.11 comes from the machine's Debian archive.
const isDebian = /^ID="?debian"?$/m.test(await readFile('/etc/os-release', 'utf8').catch(() => ''));

it.runIf(isDebian)(
  'a cluster moves from 1.11 to the pinned engine, and one member back, without losing an acknowledged write',
  { timeout: TEST_TIMEOUT_MS },
  async () => {
    const old = await debian12Library();
    await using cluster = await TestCluster.form(3, {
      env: { MICROCLUSTER_LIBDQLITE: old.setting },
    });
    await cluster.settled();
    const writers = cluster.members.map((member) => new Writer(member, member.name));
    const stopWriters = async () => void (await Promise.all(writers.map((one) => one.stop())));
    onTestFinished(stopWriters);

    const move = async (member: Daemon, to: Library, catchUp: 'log' | 'snapshot') => {
      expect(await member.stop(), await member.log()).toMatchObject({ code: 0 });
      if (catchUp === 'snapshot') await waitForCompaction(cluster, member);
      member.nextEnvironment['MICROCLUSTER_LIBDQLITE'] = to.setting;
      await member.start();
      await cluster.settled();
      const loaded = (await databaseLibraries(member.pid)).filter((f) => f.includes('/libdqlite.'));
      expect(loaded).toEqual([expect.stringContaining(to.path)]);

      await makeLeader(cluster, member);
      await Promise.all(writers.map((writer) => writer.progress(50)));
      const acknowledged = writers.flatMap((writer) => writer.acknowledged);
      expect(await lostWrites(member, acknowledged)).toEqual([]);
      expect(await member.control('sql', 'SELECT * FROM pragma_integrity_check')).toMatch(/\bok\b/);
    };

    await move(cluster.member(1), PINNED, 'snapshot');
    // These two start from a snapshot file that 1.11 wrote.
    for (const member of [cluster.member(2), cluster.member(3)]) {
      expect((await logOf(member)).snapshot).toBeGreaterThan(0);
      await move(member, PINNED, 'log');
    }
    await move(cluster.member(1), old, 'snapshot');

    await stopWriters();
    const acknowledged = writers.flatMap((writer) => writer.acknowledged);
    expect(await lostWrites(cluster.member(1), acknowledged)).toEqual([]);
  },
);
