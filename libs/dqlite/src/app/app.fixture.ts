/** Test support: clusters of real members, each with its node in a separate process. */
import { setTimeout as pause } from 'node:timers/promises';
import { freeAddress, temporaryDirectory } from '../native/node.fixture.js';
import { DqliteProcess } from '../process/dqlite-process.js';
import { timeLimit } from '../time-limit.js';
import { dialTcp } from '../transport/dial.js';
import { DqliteApp } from './app.js';
import type { AppEvent, DqliteAppOptions } from './options.js';

/** Low, so that an election takes about 0.5 s. */
const LATENCY_MS = 30;

/** One member. Its directory and address outlive its app. */
export interface TestMember {
  readonly address: string;
  readonly directory: string;
  readonly events: AppEvent[];
  readonly app: DqliteApp;
  readonly host: DqliteProcess;
}

/** Opens and closes members. Dispose of it to close all members and delete their files. */
export class TestCluster implements AsyncDisposable {
  readonly #directories: { remove(): void }[] = [];
  readonly #apps = new Set<DqliteApp>();
  readonly members: TestMember[] = [];

  constructor(readonly defaults: Partial<DqliteAppOptions> = {}) {}

  /**
   * A cluster of `size` ready members with their final voters. The first member bootstraps, and the others join in
   * order. This waits for the voters, because a joining node may leave promotions to the leader's next round if a
   * member responds slowly.
   */
  static async of(size: number, defaults: Partial<DqliteAppOptions> = {}): Promise<TestCluster> {
    const cluster = new TestCluster(defaults);
    try {
      for (let at = 0; at < size; at += 1) await cluster.join();
      await cluster.#votesSettled();
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  /** Opens a new member, which joins the existing ones if there are any, and waits until it is ready. */
  async join(options: Partial<DqliteAppOptions> = {}): Promise<TestMember> {
    const directory = temporaryDirectory();
    this.#directories.push(directory);
    const known = this.members.map(({ address }) => address);
    const member = await this.open(await freeAddress(), directory.path, {
      join: known,
      ...options,
    });
    this.members.push(member);
    await member.app.ready(timeLimit(60_000));
    return member;
  }

  /** Opens a member on a new or previously used address and directory. */
  async open(
    address: string,
    directory: string,
    options: Partial<DqliteAppOptions> = {},
  ): Promise<TestMember> {
    const events: AppEvent[] = [];
    const host = new DqliteProcess();
    const app = await DqliteApp.open({
      address,
      directory,
      host,
      dial: dialTcp,
      networkLatencyMs: LATENCY_MS,
      adjustIntervalMs: 200,
      onEvent: (event) => events.push(event),
      ...this.defaults,
      ...options,
    });
    this.#apps.add(app);
    return { address, directory, events, app, host };
  }

  /** Closes a member and opens it again. */
  async reopen(member: TestMember): Promise<TestMember> {
    await member.app.close();
    const again = await this.open(member.address, member.directory);
    this.members.splice(this.members.indexOf(member), 1, again);
    return again;
  }

  /** The leader, as the first open member reports it. */
  async leader(): Promise<TestMember> {
    const [first] = this.members.filter(({ app }) => app.status === 'open');
    const leader = await first?.app.leader(timeLimit(60_000));
    const found = this.members.find(({ address }) => address === leader?.address);
    if (found === undefined) throw new Error(`no leader among the members: ${leader?.address}`);
    return found;
  }

  /** A new temporary directory. */
  directory(): string {
    const directory = temporaryDirectory();
    this.#directories.push(directory);
    return directory.path;
  }

  async #votesSettled(): Promise<void> {
    const [first] = this.members;
    if (first === undefined) return;
    const expected = this.members.length < 3 ? 1 : 3;
    await eventually(`${expected} of ${this.members.length} vote`, async () => {
      const roles = await rolesOf(this, first.app);
      return roles.filter((role) => role === 'voter').length === expected;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#apps].map((app) => app.close().catch(() => undefined)));
    for (const directory of this.#directories) directory.remove();
  }
}

/** The roles in the order of `members`, with `-` for a member that the leader does not list. */
export async function rolesOf(cluster: TestCluster, through: DqliteApp): Promise<string[]> {
  const listed = await through.members(timeLimit(10_000));
  return cluster.members.map(
    ({ address }) => listed.find((member) => member.address === address)?.role ?? '-',
  );
}

/** Polls until `check` returns true. After `deadlineMs`, it fails with an error that names `what`. */
export async function eventually(
  what: string,
  check: () => Promise<boolean>,
  deadlineMs = 60_000,
): Promise<void> {
  const timeout = timeLimit(deadlineMs);
  let last: unknown;
  while (!timeout.aborted) {
    try {
      if (await check()) return;
    } catch (error) {
      last = error;
    }
    await pause(50);
  }
  throw new Error(`${what}: not within ${deadlineMs} ms`, { cause: last });
}
