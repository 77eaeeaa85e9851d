/** The files that another build of libdqlite has written, on real daemons under write load. */
import { DqliteConnection, dialTunnel } from '@microcluster/dqlite';
import { expect, it, onTestFinished } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { unpatchedLibraryFile, isDebian } from '../support/debian-library.js';
import { eventually } from '../support/eventually.js';
import { identityOf } from '../../scripts/demo/leader.mjs';
import { databaseLibraries } from '../support/mapped-libraries.js';
import { otherBuild } from '../support/other-build.js';
import { lostWrites, Writer } from '../support/writer.js';

const STEP_TIMEOUT_MS = 300_000;
const REQUEST_TIMEOUT_MS = 15_000;

interface Library {
  /** The value of `MICROCLUSTER_LIBDQLITE`. */
  readonly setting: string;
  /** Part of the path that the database process maps. */
  readonly path: string;
}

const PINNED: Library = { setting: '', path: '/node_modules/@microcluster/engine-' };

async function unpatchedLibrary(): Promise<Library> {
  return { setting: await otherBuild(), path: await unpatchedLibraryFile() };
}

/** Reads go to the leader, so a member must lead for its own copy to be checked. */
async function makeLeader(cluster: DaemonCluster, member: Daemon): Promise<void> {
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

it.runIf(isDebian)(
  'a cluster moves from an unpatched libdqlite to the pinned engine, and one member back, without losing an acknowledged write',
  async () => {
    const old = await unpatchedLibrary();
    await using cluster = await DaemonCluster.form(3, {
      env: { MICROCLUSTER_LIBDQLITE: old.setting },
    });
    await cluster.settled();
    const writers = cluster.members.map((member) => new Writer(member, member.name));
    const stopWriters = async () =>
      void (await Promise.all(writers.map((writer) => writer.stop())));
    onTestFinished(stopWriters);

    const move = async (member: Daemon, to: Library) => {
      expect(await member.stop(), await member.log()).toMatchObject({ code: 0 });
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

    for (const member of cluster.members) await move(member, PINNED);
    await move(cluster.member(1), old);

    await stopWriters();
    const acknowledged = writers.flatMap((writer) => writer.acknowledged);
    expect(await lostWrites(cluster.member(1), acknowledged)).toEqual([]);
  },
);
