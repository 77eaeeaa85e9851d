/** A cluster of real members, in one process or several, for testing an application. */
import { voterCountFor } from '@microcluster/dqlite/internal';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { TestNetwork, type Slowness } from '../network/index.js';
import { holdRealImmediates } from '../real-immediates.js';
import { makeTemporaryDirectory } from '../temporary-directory.js';
import { ClusterFiles } from './cluster-files.js';
import type { ClusterMember } from './cluster-member.js';
import { eventually } from './eventually.js';
import { inProcessMembers, childProcessMembers, type MemberFactory } from './member-factories.js';
import type { MemberModule } from './member-modules.js';
import { planOf } from './member-plan.js';
import { isModuleFile, type ModuleFile, type ProcessMember } from './process/index.js';
import type {
  CloseOptions,
  ClusterOptions,
  ProcessClusterOptions,
  TestClusterOptions,
} from './test-cluster-options.js';
import type { TestMember } from './test-member.js';

/** The default timeout of a wait, in milliseconds. */
const TIMEOUT_MS = 60_000;
const FORM_TIMEOUT_MS = 120_000;
/** The timeout of one bootstrap or join, in milliseconds. It allows for a busy machine. */
const INITIALIZE_TIMEOUT_MS = 120_000;

/** A test that runs against a cluster. */
type ClusterTest<M extends ClusterMember, T> = (cluster: TestCluster<M>) => Promise<T>;

/**
 * A cluster of members named `n1`, `n2` and so on. Each has its own Nest application, state directory, loopback
 * listeners and database process. Members are numbered from 1.
 *
 * @typeParam M `TestMember` for members in the test's process, or `ProcessMember` for members in separate processes
 * @example
 * await using cluster = await TestCluster.create(AppModule, { members: 3 });
 * const leader = await cluster.leader();
 * await cluster.kill(leader.number);
 */
export class TestCluster<M extends ClusterMember = TestMember> implements AsyncDisposable {
  private closing: Promise<void> | undefined;
  /** The members' clients run in this process, even if the members do not. */
  private readonly releaseImmediates = holdRealImmediates();

  private constructor(
    readonly members: readonly M[],
    private readonly config: Record<string, string>,
    private readonly network: TestNetwork | undefined,
    private readonly files: ClusterFiles,
  ) {}

  /** Holds the members' state directories and logs. */
  get directory(): string {
    return this.files.directory;
  }

  /**
   * Starts the members and forms the cluster. Resolves when every member is online and the cluster has as many voters
   * as the option `voters` and its size allow.
   *
   * @param application the root module, or a function that creates one for each member. All members then run in this
   * process. Pass `{ file, export }` to run each member in a separate process.
   * @throws Error with the end of each member's log if the cluster cannot be formed. The logs are kept.
   */
  static create(application: MemberModule, options?: TestClusterOptions): Promise<TestCluster>;
  static create(
    application: ModuleFile,
    options?: ProcessClusterOptions,
  ): Promise<TestCluster<ProcessMember>>;
  static create(
    application: MemberModule | ModuleFile,
    options: TestClusterOptions | ProcessClusterOptions = {},
  ): Promise<TestCluster | TestCluster<ProcessMember>> {
    return isModuleFile(application)
      ? TestCluster.of(childProcessMembers(application, options), options)
      : TestCluster.of(inProcessMembers(application, options), options);
  }

  private static async of<Member extends ClusterMember>(
    createMember: MemberFactory<Member>,
    options: ClusterOptions,
  ): Promise<TestCluster<Member>> {
    const isMacOs = process.platform === 'darwin';
    const count = options.members ?? (isMacOs ? 1 : 3);
    const { form = true, config = {}, limitMs = FORM_TIMEOUT_MS } = options;
    if (!Number.isInteger(count) || count < 1) {
      throw new TypeError(`The number of members must be an integer of at least 1, not ${count}`);
    }
    if (isMacOs && count > 1) {
      throw new Error(
        `A cluster of ${count} members needs Linux; skip this test if process.platform is 'darwin', or use one member`,
      );
    }
    const directory = await makeTemporaryDirectory();
    const plans = await Promise.all(
      Array.from({ length: count }, (_, at) => planOf(at + 1, directory)),
    );
    const network =
      options.network === true
        ? await TestNetwork.between(plans.map(({ address }) => address))
        : undefined;
    const members = plans.map((plan) => createMember(plan, network));
    const files = new ClusterFiles(directory, members);
    const cluster = new TestCluster(members, { ...config }, network, files);
    try {
      await Promise.all(members.map((member) => member.start()));
      if (form) await cluster.form(limitMs);
      return cluster;
    } catch (error) {
      const failure = files.explain(error);
      await cluster.close();
      throw failure;
    }
  }

  /**
   * Creates a cluster, runs `test` and closes the cluster. If `test` fails, the logs and state are kept, and the error
   * gives their location.
   */
  static use<T>(
    application: MemberModule,
    options: TestClusterOptions,
    test: ClusterTest<TestMember, T>,
  ): Promise<T>;
  static use<T>(
    application: ModuleFile,
    options: ProcessClusterOptions,
    test: ClusterTest<ProcessMember, T>,
  ): Promise<T>;
  static async use<T>(
    application: MemberModule | ModuleFile,
    options: TestClusterOptions | ProcessClusterOptions,
    test: ClusterTest<TestMember, T> & ClusterTest<ProcessMember, T>,
  ): Promise<T> {
    return isModuleFile(application)
      ? TestCluster.run<ProcessMember, T>(await TestCluster.create(application, options), test)
      : TestCluster.run<TestMember, T>(await TestCluster.create(application, options), test);
  }

  private static async run<Member extends ClusterMember, T>(
    cluster: TestCluster<Member>,
    test: ClusterTest<Member, T>,
  ): Promise<T> {
    try {
      return await test(cluster);
    } catch (error) {
      throw cluster.files.explain(error);
    } finally {
      await cluster.close();
    }
  }

  /**
   * The member with this number, counted from 1.
   *
   * @throws RangeError if there is no such member
   */
  member(number: number): M {
    const member = this.members[number - 1];
    if (member === undefined) {
      throw new RangeError(`There is no member ${number}; the cluster has ${this.members.length}`);
    }
    return member;
  }

  /** The members that are running. */
  get running(): readonly M[] {
    return this.members.filter((member) => member.state === 'running');
  }

  /**
   * The database leader. Waits for an election if necessary.
   *
   * @param limitMs the timeout in milliseconds. Default 60,000.
   */
  async leader(limitMs = TIMEOUT_MS): Promise<M> {
    const found = new AbortController();
    const signal = anySignal(found.signal, timeLimit(limitMs));
    let leader: M | undefined;
    // Poll each member independently, because a partitioned member takes a long time to respond.
    const polls = this.members.map((member) =>
      eventually('a leader', limitMs, async () => {
        if (leader === undefined && member.state === 'running') {
          const leads = await member.leads(signal).catch(() => false);
          if (leads && member.state === 'running') leader ??= member;
        }
        return leader;
      }),
    );
    try {
      return await this.withLogs(Promise.race(polls));
    } finally {
      found.abort();
    }
  }

  /**
   * Waits until `condition` returns true. A condition that throws counts as false.
   *
   * @param limitMs the timeout in milliseconds. Default 60,000.
   * @throws Error with the condition's last error and the end of each member's log
   */
  async until(
    condition: (cluster: TestCluster<M>) => boolean | Promise<boolean>,
    limitMs = TIMEOUT_MS,
  ): Promise<void> {
    await this.withLogs(
      eventually(`the condition ${inOneLine(condition)}`, limitMs, async () =>
        (await condition(this)) ? true : undefined,
      ),
    );
  }

  /**
   * Bootstraps a new cluster on a started member. Use it only with `form: false`.
   *
   * @param options.config the configuration that is passed to the hooks, instead of the cluster's
   */
  async bootstrap(number: number, options: Pick<ClusterOptions, 'config'> = {}): Promise<void> {
    const { config = this.config } = options;
    const { name, address, client } = this.member(number);
    const control = { bootstrap: true, join_token: '', name, address, config };
    await client.control(control, { timeoutMs: INITIALIZE_TIMEOUT_MS });
  }

  /**
   * Joins a started member to the cluster.
   *
   * @param options a number is short for `{ through }`
   * @param options.through the member that issues the join token. Default 1.
   * @param options.config the configuration that is passed to the hooks, instead of the cluster's
   */
  async join(
    number: number,
    options: number | (Pick<ClusterOptions, 'config'> & { readonly through?: number }) = {},
  ): Promise<void> {
    const { through = 1, config = this.config } =
      typeof options === 'number' ? { through: options } : options;
    const { name, address, client } = this.member(number);
    const token = await this.member(through).client.issueToken({ name, expire_after: 0n });
    const control = { bootstrap: false, join_token: token, name, address, config };
    await client.control(control, { timeoutMs: INITIALIZE_TIMEOUT_MS });
  }

  /** Shuts a member down gracefully, as SIGTERM would. It transfers leadership and runs its hooks. */
  async stop(number: number): Promise<void> {
    await this.member(number).stop();
  }

  /** Restarts a stopped or killed member in its state directory. Resolves when its database is open. */
  async start(number: number): Promise<void> {
    await this.member(number).start();
  }

  /**
   * Kills a member without a leadership transfer.
   *
   * A member in a separate process gets SIGKILL for its whole process group. For a member in this process, the database
   * process is killed and all connections are destroyed. Its application is then closed, which runs the shutdown hooks
   * of your providers.
   */
  async kill(number: number): Promise<void> {
    await this.member(number).kill();
  }

  /**
   * Freezes a member. Data sent to it is held until {@link resume}.
   *
   * A member in a separate process gets SIGSTOP for its whole process group. For a member in this process, the database
   * process gets SIGSTOP and the member is disconnected from the others, which requires `network: true`. Its
   * application continues to run.
   */
  pause(number: number): void {
    const member = this.member(number);
    const network = member.standsStillAlone ? undefined : this.requireNetwork('pause');
    member.pause();
    network?.disconnect(number);
  }

  /** Resumes a paused member. Idempotent. */
  resume(number: number): void {
    this.member(number).resume();
    this.network?.connect(number);
  }

  /**
   * Partitions the network into groups of members, as in `partition([1], [2, 3])`. Data between groups is held and no
   * connection is closed, as on a network that drops packets. A member that is in no group is isolated.
   */
  partition(...groups: readonly (readonly number[])[]): void {
    const network = this.requireNetwork('partition');
    const numbers = groups.flat();
    const unknown = numbers.find((number) => !this.members.some((m) => m.number === number));
    if (unknown !== undefined)
      throw new RangeError(`Cannot partition member ${unknown}, because it does not exist`);
    if (new Set(numbers).size < numbers.length) {
      throw new RangeError('A member can be in only one group of a partition');
    }
    network.partition(groups);
  }

  /** Ends all partitions and delays, and delivers the data that was held. Idempotent. */
  heal(): void {
    this.requireNetwork('heal').heal();
  }

  /** Delays all traffic between a member and the others. Pass `{ delayMs: 0 }` to remove the delay. */
  slow(number: number, slowness: Slowness): void {
    const member = this.member(number);
    const { delayMs, jitterMs = 0 } = slowness;
    if (!(delayMs >= 0 && jitterMs >= 0)) {
      throw new RangeError('The delay and jitter must be at least 0 ms');
    }
    this.requireNetwork('slow').slow(member.number, slowness);
  }

  /** Kills all members. Removes the logs and state unless something has failed. Idempotent. */
  close(options: CloseOptions = {}): Promise<void> {
    if (options.failed === true) this.files.keep();
    this.closing ??= this.end().finally(this.releaseImmediates);
    return this.closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  private requireNetwork(what: string): TestNetwork {
    if (this.network !== undefined) return this.network;
    throw new Error(
      `${what}() needs a network between the members. Create the cluster with { network: true }`,
    );
  }

  private async form(limitMs: number): Promise<void> {
    await this.bootstrap(1);
    for (const { number } of this.members.slice(1)) await this.join(number);
    const report = await this.member(1).client.request('GET', '/core/internal/report');
    const { layout } = report as { readonly layout?: { readonly voters: number } };
    const voters = voterCountFor(this.members.length, layout?.voters ?? 3);
    await this.until(async () => {
      const rows = await this.member(1).client.clusterMembers();
      return (
        rows.length === this.members.length &&
        rows.every(({ status, role }) => status === 'ONLINE' && role !== 'PENDING') &&
        rows.filter(({ role }) => role === 'voter').length >= voters
      );
    }, limitMs);
  }

  private async end(): Promise<void> {
    const ends = await Promise.allSettled(this.members.map((member) => member.close()));
    await this.network?.close();
    await this.files.close();
    const failures = ends.flatMap((end) => (end.status === 'rejected' ? [end.reason] : []));
    if (failures.length > 0) {
      throw new AggregateError(failures, 'Members of the test cluster could not be closed');
    }
  }

  /** Adds the members' logs to the error if `waiting` rejects. */
  private async withLogs<T>(waiting: Promise<T>): Promise<T> {
    try {
      return await waiting;
    } catch (error) {
      throw this.files.explain(error);
    }
  }
}

/** The source code of a condition, shortened for an error message. */
function inOneLine(condition: { toString(): string }): string {
  const text = condition.toString().replaceAll(/\s+/g, ' ');
  return text.length > 120 ? `${text.slice(0, 120)}…` : text;
}
