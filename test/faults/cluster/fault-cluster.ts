/** A cluster of real daemons on a network with injectable faults, and spare daemons that can join it. */
import { mkdir, mkdtemp, readFile, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { verificationReplySchema } from '@microcluster/nest/internal/protocol';
import {
  canInjectDiskFaults,
  FaultyDisk,
} from '../../../libs/dqlite/test/disk/faulty-disk.fixture.js';
import type { Copy } from '../checkers/copies.js';
import type { HookRun } from '../checkers/membership.js';
import type { Execution } from '../history/execution.js';
import { quorumOf, votersOf, type Layout } from '../layouts.js';
import { eventually } from '../../support/eventually.js';
import { previousRelease } from '../../support/previous-release.js';
import { testProgram } from '../../support/programs.js';
import { run } from './command.js';
import { Member } from './member.js';
import {
  createNetwork,
  type LinkCondition,
  type Network,
  type NetworkChoice,
} from './network/index.js';
import { WallClocks } from './wall-clocks.js';

const TIMEOUT_MS = 120_000;
const APPLICATION = 'test/faults/cluster/application';

export interface FaultClusterOptions extends Layout {
  /** Daemons that may join later. */
  readonly spares: number;
  readonly network: NetworkChoice;
  /**
   * Mounts a separate file system of this many MiB for each state directory, so that a fault can fill it. Needs root.
   */
  readonly diskMiB?: number;
  /** Whether those file systems are on disks that can also lose power, fail and hang. Needs FUSE and loop devices. */
  readonly hasFaultyDisks?: boolean;
  readonly heartbeat?: string;
  readonly program?: string;
  /** How many members run the previous release, beginning with the first leader. Default: 0. */
  readonly previous?: number;
  readonly log: (text: string) => void;
}

export class FaultCluster implements AsyncDisposable {
  readonly all: readonly Member[];
  /** The current members of the cluster, running or not. */
  readonly joined = new Set<Member>();
  private readonly conditions = new Set<readonly LinkCondition[]>();
  /** The layout's own latency, which is no fault and is never healed. */
  private latency: readonly LinkCondition[] = [];
  private readonly mounted: string[] = [];

  private constructor(
    readonly directory: string,
    readonly network: Network,
    readonly clocks: WallClocks,
    readonly options: FaultClusterOptions,
    previousPrograms: readonly string[],
  ) {
    this.all = network.addresses.map((address, host) => {
      const name = `c${host + 1}`;
      const { prefix, env } = network.placement(host);
      return new Member({
        host,
        name,
        address,
        voters: options.voters,
        isWitness: host === options.witness,
        domain: options.domains?.[host % options.members],
        stateDir: join(directory, name),
        logFile: join(directory, `${name}.log`),
        program: previousPrograms[host] ?? options.program ?? testProgram(APPLICATION),
        engine: 'dqlite',
        heartbeat: options.heartbeat ?? '1000ms',
        prefix,
        env: {
          ...env,
          ...clocks.env(host),
          BACKGROUND_SLOWDOWN: String(options.backgroundSlowdown ?? 1),
        },
      });
    });
  }

  static async form(options: FaultClusterOptions): Promise<FaultCluster> {
    const { members, spares, previous = 0, log } = options;
    const release = previous > 0 ? await previousRelease() : '';
    const programs = Array.from({ length: previous }, () =>
      join(release, 'dist', `${APPLICATION}.js`),
    );
    const network = await createNetwork(options.network, members + spares, log);
    const directory = await mkdtemp(join(tmpdir(), 'microcluster-faults-'));
    const clocks = await WallClocks.create(directory, members + spares);
    const cluster = new FaultCluster(directory, network, clocks, options, programs);
    try {
      await cluster.slowDownWitness();
      await cluster.mountDisks();
      const founders = cluster.all.slice(0, members);
      await Promise.all(founders.map(({ daemon }) => daemon.start()));
      const [first, ...others] = founders;
      if (!first) throw new Error('a cluster needs a member');
      await first.daemon.control('init', first.name, first.address, '--bootstrap');
      cluster.joined.add(first);
      // Scheduled jobs write without any client. They run only during their workload.
      await eventually('the schedule to pause', TIMEOUT_MS, () =>
        first.request('POST', '/1.0/workload/scheduling', { paused: true }),
      );
      await eventually('the clocks to be read', TIMEOUT_MS, () => clocks.probe(first));
      if (clocks.whyUnavailable !== undefined) {
        log(`cannot set clocks for the clock faults (${clocks.whyUnavailable})`);
      }
      for (const member of others) await cluster.join(member, await cluster.token(member.name));
      await cluster.settled();
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  get members(): readonly Member[] {
    return this.all.filter((member) => this.joined.has(member));
  }

  /** The members that run the application. */
  get serving(): readonly Member[] {
    return this.members.filter(({ isWitness }) => !isWitness);
  }

  get witnesses(): readonly Member[] {
    return this.members.filter(({ isWitness }) => isWitness);
  }

  get spares(): readonly Member[] {
    return this.all.filter((member) => !this.joined.has(member));
  }

  /** Requests a join token for `name` from any member. */
  async token(name: string): Promise<string> {
    return this.anywhere('a join token', async ({ daemon }) =>
      (await daemon.control('tokens', 'add', name)).trim(),
    );
  }

  /** @returns the backup's file */
  async backUp(): Promise<string> {
    const file = join(this.directory, 'backup');
    await this.controlOnce('a backup', 'backup', file, '--yes');
    return file;
  }

  async restore(file: string): Promise<void> {
    await this.controlOnce('a restore', 'restore', file, '--yes');
  }

  /** Runs a command on one member. With {@link anywhere}, a slow member would repeat its effect later. */
  private async controlOnce(what: string, ...args: string[]): Promise<void> {
    const first = this.serving.slice(0, 1);
    await this.anywhere(what, ({ daemon }) => daemon.control(...args), TIMEOUT_MS, first);
  }

  async join(member: Member, token: string): Promise<void> {
    const { code, err } = await member.daemon.tryJoin(token, member);
    if (code !== 0) throw new Error(`${member.name} did not join: ${err}`);
    this.joined.add(member);
  }

  /** Returns the leader. Throws if no member reports one in time. */
  async leader(timeoutMs = TIMEOUT_MS): Promise<Member> {
    return this.anywhere(
      'a leader',
      async (via) => {
        const { leader } = await via.nodes();
        const found = this.members.find(({ address }) => address === leader);
        if (!found) throw new Error(`${leader} is not a member`);
        return found;
      },
      timeoutMs,
      this.serving,
    );
  }

  /** Calls all of `members`, and returns the first successful result. */
  async anywhere<T>(
    what: string,
    request: (member: Member) => Promise<T>,
    timeoutMs = TIMEOUT_MS,
    members = this.members,
  ): Promise<T> {
    return eventually(what, timeoutMs, async () => {
      try {
        return await Promise.any(members.map(request));
      } catch (error) {
        const all: unknown[] = error instanceof AggregateError ? error.errors : [error];
        const reasons = all.map((it) => (it instanceof Error ? it.message : String(it)));
        throw new Error(reasons.join('; '), { cause: error });
      }
    });
  }

  /** The highest Raft term on any member's disk. Every election increases it. */
  term(): bigint {
    return this.members.map((member) => member.term()).reduce((a, b) => (a > b ? a : b), 0n);
  }

  /** Applies conditions to the network, and returns a function that removes them. */
  async breakLinks(conditions: readonly LinkCondition[]): Promise<() => Promise<void>> {
    this.conditions.add(conditions);
    await this.shape();
    return async () => {
      this.conditions.delete(conditions);
      await this.shape();
    };
  }

  /** Whether a fault affects the link between two members, in either direction. */
  hasFaultyLink({ host: one }: Member, { host: other }: Member): boolean {
    return [...this.conditions]
      .flat()
      .some(({ from, to }) => (from === one && to === other) || (from === other && to === one));
  }

  /** Waits until every overview tolerates the loss of a minority. A voter behind a slow link must first catch up. */
  async redundant(): Promise<void> {
    for (const member of this.members) {
      await eventually('the overview to tolerate the loss of a minority', TIMEOUT_MS, async () => {
        const { quorum, problems } = await member.overview();
        if (quorum.tolerated >= quorumOf(this.options) - 1) return;
        const reasons = problems.map(({ problem }) => problem).join('; ');
        throw new Error(`${member.name} tolerates ${quorum.tolerated}: ${reasons}`);
      });
    }
  }

  /** Waits until every member's database responds and lists all members, with the layout's voters. */
  async settled(timeoutMs = TIMEOUT_MS): Promise<void> {
    const voters = votersOf({ ...this.options, members: this.members.length });
    await eventually('the cluster to settle', timeoutMs, async () => {
      const views = await Promise.all(this.members.map((member) => member.nodes()));
      for (const { nodes } of views) {
        const voting = nodes.filter(({ role }) => role === 'voter').length;
        if (nodes.length !== this.members.length || voting < voters) {
          throw new Error(nodes.map(({ address, role }) => `${address} ${role}`).join(', '));
        }
      }
    });
  }

  /** Waits until every member passes its readiness probe. */
  async ready(): Promise<void> {
    await eventually('every member to be ready', TIMEOUT_MS, async () => {
      for (const { name, daemon } of this.members) {
        const { status } = await daemon.request('GET', '/core/1.0/readyz');
        if (status !== 200) throw new Error(`${name} responds with ${status}`);
      }
    });
  }

  /** Verifies the members' copies of the database. */
  async copies(): Promise<Copy[]> {
    const { metadata, error } = await (
      await this.leader()
    ).daemon.request('POST', '/core/1.0/database/verify');
    if (error) throw new Error(`the verification failed: ${error}`);
    const verdicts = verificationReplySchema.parse(metadata).members;
    return Promise.all(
      this.members.map(async ({ name, damages, daemon }) => {
        const lines = (await readFile(daemon.logFile, 'utf8')).split('\n');
        const { status = 'missing', detail = '' } = verdicts.find((it) => it.name === name) ?? {};
        return {
          name,
          status,
          detail,
          damages,
          repairs: lines.filter((line) => line.includes('database-repaired')),
        };
      }),
    );
  }

  /** The hook logs of all daemons that run the application. */
  async hookRuns(): Promise<HookRun[]> {
    const logs = this.all
      .filter(({ isWitness }) => !isWitness)
      .map(async ({ name, hookLog }) => {
        const text = await readFile(hookLog, 'utf8').catch(() => '');
        const lines = text.split('\n').filter((line) => line !== '');
        return lines.map((line): HookRun => ({ member: name, ...JSON.parse(line) }));
      });
    return (await Promise.all(logs)).flat();
  }

  /** The execution logs of all members, including those that have left. */
  executions(): Execution[] {
    return this.all.flatMap((member) => member.executions());
  }

  /** Kills all processes, and removes the file systems, namespaces and files. */
  async close(): Promise<void> {
    // A process on a hung disk cannot exit.
    for (const { disk } of this.all) await disk?.[Symbol.asyncDispose]();
    for (const member of this.all) await member.daemon.destroy();
    await this.network.close();
    for (const directory of this.mounted.splice(0)) await run(['umount', '--lazy', directory]);
    if (process.env['KEEP_TEST_FILES']) this.options.log(`kept ${this.directory}`);
    else await rm(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  private shape(): Promise<void> {
    return this.network.shape([this.latency, ...this.conditions].flat());
  }

  private async slowDownWitness(): Promise<void> {
    const { witness, witnessLink } = this.options;
    if (witness === undefined || witnessLink === undefined) return;
    await this.network.limitBandwidth(witness, witnessLink.bitsPerSecond);
    const delayMs = witnessLink.roundTripMs / 2;
    this.latency = this.all.flatMap(({ host }) => [
      { from: host, to: witness, delayMs },
      { from: witness, to: host, delayMs },
    ]);
    await this.shape();
  }

  private async mountDisks(): Promise<void> {
    const { diskMiB, log } = this.options;
    if (diskMiB === undefined) return;
    for (const member of this.all) {
      const { daemon } = member;
      if (this.options.hasFaultyDisks && canInjectDiskFaults) {
        const disk = await FaultyDisk.create(diskMiB);
        member.useDisk(disk);
        await symlink(disk.path, daemon.stateDir);
        continue;
      }
      await mkdir(daemon.stateDir, { mode: 0o700 });
      try {
        const options = `size=${diskMiB}m,mode=0700`;
        await run(['mount', '-t', 'tmpfs', '-o', options, 'faults', daemon.stateDir]);
        this.mounted.push(daemon.stateDir);
      } catch (error) {
        log(
          `cannot mount file systems for the full-disk fault (${error instanceof Error ? error.message : 'unknown'})`,
        );
        return;
      }
    }
  }

  /** Whether the member has a separate file system that a fault can fill. */
  hasOwnDisk({ daemon, disk }: Member): boolean {
    return disk !== undefined || this.mounted.includes(daemon.stateDir);
  }
}
