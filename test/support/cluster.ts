/** Several daemons in one temporary folder, formed into a cluster. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import type { FaultyDisk } from '../../libs/dqlite/test/disk/faulty-disk.fixture.js';
import { findLeader } from '../../scripts/demo/leader.mjs';
import { freeAddresses } from './addresses.js';
import { Daemon, type DaemonOptions } from './daemon.js';
import { eventually } from './eventually.js';
import type { MemoryLimit } from './memory-limit.js';

const TIMEOUT_MS = 120_000;

type Settings = Pick<DaemonOptions, 'engine' | 'heartbeat' | 'env' | 'args' | 'program'> & {
  /** The disks of the first members' state directories. */
  readonly disks?: readonly FaultyDisk[];
  /** The memory limits of the first members. */
  readonly limits?: readonly MemoryLimit[];
};

const memberRows = z.array(z.object({ name: z.string(), role: z.string(), status: z.string() }));
export type MemberRow = z.infer<typeof memberRows>[number];

/**
 * The daemons `c1`, `c2`, ... of one test.
 *
 * Use it with `await using`, or call {@link close} in `afterAll`. The errors of {@link Daemon} include its log. Set
 * `KEEP_TEST_FILES=1` to keep the folders.
 */
export class DaemonCluster implements AsyncDisposable {
  private constructor(
    readonly directory: string,
    readonly members: readonly Daemon[],
    private readonly settings: Settings,
  ) {}

  /** Creates daemons without starting them. */
  static async prepare(count: number, settings: Settings = {}): Promise<DaemonCluster> {
    const directory = await mkdtemp(join(tmpdir(), 'microcluster-test-'));
    const addresses = await freeAddresses(count);
    const members = addresses.map((address, at) => {
      const name = `c${at + 1}`;
      const [disk, limit] = [settings.disks?.[at], settings.limits?.[at]];
      return new Daemon({
        ...settings,
        name,
        address,
        stateDir: join(directory, name),
        logFile: join(directory, `${name}.log`),
        ...(limit && { prefix: limit.prefix }),
        ...(disk && { stateDir: disk.path, prefix: disk.prefix, controlPrefix: disk.prefix }),
      });
    });
    return new DaemonCluster(directory, members, settings);
  }

  /** A formed cluster: the first member bootstraps, the others join one after another. */
  static async form(count: number, settings: Settings = {}): Promise<DaemonCluster> {
    const cluster = await DaemonCluster.prepare(count, settings);
    try {
      await Promise.all(cluster.members.map((member) => member.start()));
      await cluster.member(1).bootstrap();
      for (const joiner of cluster.members.slice(1)) await cluster.join(joiner);
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** The member with the given number, counted from 1 like the names. */
  member(number: number): Daemon {
    const member = this.members[number - 1];
    if (!member) throw new Error(`there is no member ${number}`);
    return member;
  }

  /** Joins a started daemon with a token of `through`, which is `c1` by default. */
  async join(joiner: Daemon, through: Daemon = this.member(1)): Promise<void> {
    await joiner.join(await through.issueToken(joiner.name));
  }

  /** The member table as the given member returns it. */
  async table(via: Daemon = this.member(1)): Promise<MemberRow[]> {
    const response = await via.request('GET', '/core/1.0/cluster');
    if (response.status !== 200) throw new Error(response.error);
    return memberRows.parse(response.metadata);
  }

  /** Waits until the member table satisfies `condition`. */
  async until(
    what: string,
    condition: (rows: readonly MemberRow[]) => boolean,
    via: Daemon = this.member(1),
  ): Promise<MemberRow[]> {
    return eventually(what, TIMEOUT_MS, async () => {
      const rows = await this.table(via);
      if (!condition(rows)) {
        throw new Error(rows.map((row) => `${row.name} ${row.role} ${row.status}`).join(', '));
      }
      return rows;
    });
  }

  /** Waits until all members are online voters. Works for up to three members. */
  async settled(via: Daemon = this.member(1)): Promise<void> {
    await this.until(
      'all members to be online voters',
      (rows) =>
        rows.length === this.members.length &&
        rows.every((row) => row.status === 'ONLINE' && row.role === 'voter'),
      via,
    );
  }

  /** The leader among the `running` members. */
  leader(running: readonly Daemon[] = this.members): Promise<Daemon> {
    return findLeader(running, TIMEOUT_MS);
  }

  /** Kills all remaining processes and deletes the folder. */
  async close(): Promise<void> {
    // A process on a hung disk cannot exit.
    for (const disk of this.settings.disks ?? []) await disk.set();
    await Promise.all(this.members.map((member) => member.destroy()));
    if (process.env['KEEP_TEST_FILES']) {
      console.log(`kept ${this.directory} (engine ${this.settings.engine ?? 'by default'})`);
      return;
    }
    await rm(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
