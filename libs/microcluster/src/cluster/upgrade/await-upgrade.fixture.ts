/** A cluster whose members run different releases, with an in-memory database and the test's fake clock. */
import {
  checkRelease,
  type MemberRelease,
  type UpgradePhase,
} from '../../database/migrations/apply/check-versions.js';
import {
  schemaOf,
  type MemberState,
  type SchemaState,
} from '../../database/migrations/apply/schema-state.js';
import { APPLICATION } from '../../database/tables/compatibility-table.js';
import { PENDING } from '../../database/tables/members-table.js';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { zeroTime } from '../../protocol/time.js';
import type { MigrationKind } from '../../settings/migration-marks.js';
import {
  databaseStatus,
  nextState,
  type LifecycleEvent,
  type LifecycleState,
} from '../member/lifecycle.js';
import { checkWaitingRemoval } from '../removal/decide-waiting-removal.js';
import { awaitUpgrade, type UpgradeSteps } from './await-upgrade.js';
import {
  canJoinOnline,
  dueContracts,
  planUpgrade,
  requiredVersion,
  type MarkedRelease,
} from './plan-upgrade.js';
import { UpgradeNotices } from './upgrade-notices.js';

const INTERNAL = 6;

/** A running daemon. */
interface Process {
  readonly release: number;
  readonly notices: UpgradeNotices;
  readonly incarnation: AbortController;
  state: LifecycleState;
}

/** The test's choices for each step that takes time or may be lost. */
export interface Chance {
  /** The duration of the next step, in milliseconds. */
  delay(): number;
  /** Whether the next notice reaches its member. */
  arrives(): boolean;
}

/** Members are identified by name. A `release` is the number of the application's migrations. */
export class VirtualCluster {
  /** The database's schema version. */
  schema = 1;
  /** The release whose migrations fail. */
  broken: number | undefined;
  /** Descriptions of violated invariants. It must stay empty. */
  readonly violations: string[] = [];
  private rows = new Map<string, MemberRelease>();
  private readonly processes = new Map<string, Process>();
  private lock: Promise<void> = Promise.resolve();
  private nextId = 1;

  constructor(
    names: readonly string[],
    private readonly chance: Chance,
    /** The kind of each migration. The default is unmarked. */
    private readonly kinds: readonly MigrationKind[] = [],
    /** Whether release 1 predates the compatibility record. */
    private readonly isFirstLegacy = false,
  ) {
    for (const name of names) {
      this.insert(name, 1, { role: 'voter', heartbeat: new Date() });
      this.processes.set(name, newProcess(1, { name: 'ready' }));
    }
  }

  get members(): string[] {
    return [...this.rows.keys()];
  }

  stateOf(name: string): LifecycleState['name'] | 'down' {
    return this.processes.get(name)?.state.name ?? 'down';
  }

  releaseOf(name: string): number | undefined {
    return this.processes.get(name)?.release;
  }

  /** Starts an initialized daemon, unless it is already running. */
  start(name: string, release: number): void {
    if (this.processes.has(name)) return;
    const process = newProcess(release, { name: 'starting' });
    this.processes.set(name, process);
    void this.run(name, process, () => Promise.resolve());
  }

  /** Starts the join of a new member. Until it completes, the member is a `PENDING` row without a heartbeat. */
  join(name: string, release: number): void {
    const leader = this.running().find(([, { state }]) => state.name === 'ready');
    if (leader === undefined || this.rows.has(name) || this.processes.has(name)) return;
    const isEqual =
      leader[1].release === release && this.check('schema', release).kind === 'proceed';
    if (!isEqual && !this.canJoin(name, release)) return;
    this.insert(name, release, { role: PENDING, heartbeat: zeroTime() });
    const process = newProcess(release, { name: 'starting' });
    this.processes.set(name, process);
    void this.run(name, process, () =>
      this.transaction(process, () => {
        const row = this.rows.get(name);
        if (row === undefined) throw new Error('removed');
        const check = this.check('schema', release);
        if (check.kind === 'behind' && !this.canJoin(name, release)) throw new Error(check.message);
        this.rows.set(name, { ...row, heartbeat: new Date() });
      }),
    );
  }

  /** Imitates the leader's round, whose probes may be outdated by the time of its transaction. */
  contract(name: string): void {
    const process = this.processes.get(name);
    if (process?.state.name !== 'ready') return;
    const { release } = process;
    this.transaction(process, () => {
      this.migrate(dueContracts(this.marked(release), this.stateFor(release)).get(APPLICATION));
    }).catch(() => undefined);
  }

  /** The authors' claims, independently of the protocol. */
  supports(release: number): boolean {
    if (release === this.schema) return true;
    if (release > this.schema)
      return this.kindsOf(release)
        .slice(this.schema)
        .every((kind) => kind === 'contract');
    return (
      !this.isLegacy(release) &&
      this.kindsOf(this.schema)
        .slice(release)
        .every((kind) => kind === 'expand')
    );
  }

  /** Imitates SIGKILL: uncommitted work is lost, and the row stays. */
  crash(name: string): void {
    this.processes.get(name)?.incarnation.abort(new Error('killed'));
    this.processes.delete(name);
  }

  /** Imitates `cluster remove --force` on the leader. @returns whether the member was removed */
  removeByForce(name: string): boolean {
    const leading = this.running().find(([, { state }]) => databaseStatus(state).transactions);
    if (leading === undefined || leading[0] === name || this.processes.has(name)) return false;
    const [, leader] = leading;
    if (leader.state.name === 'waiting') {
      const check = this.check('schema', leader.release);
      const reason = checkWaitingRemoval({
        name,
        force: true,
        isWithdrawing: false,
        hasRow: this.rows.has(name),
        blockedBy: check.kind === 'wait' ? check.blockedBy : [],
        isReachable: false,
      });
      if (reason !== undefined) return false;
    }
    this.rows.delete(name);
    for (const [, { notices }] of this.running()) notices.notify();
    return true;
  }

  private async run(name: string, process: Process, complete: () => Promise<void>): Promise<void> {
    const { notices, incarnation } = process;
    try {
      await awaitUpgrade(this.stepsOf(name, process), notices, incarnation.signal, (blockedBy) => {
        this.happen(process, { type: 'wait', blockedBy });
      });
      await complete();
      incarnation.signal.throwIfAborted();
    } catch {
      // The process exited because its start failed, or it was killed.
      if (this.processes.get(name) === process) this.processes.delete(name);
      return;
    }
    this.happen(process, { type: 'opened' });
    this.checkInvariant();
    for (const [, other] of this.running()) if (this.chance.arrives()) other.notices.notify();
  }

  private stepsOf(name: string, process: Process): UpgradeSteps {
    const { release } = process;
    const plan = () => planUpgrade(name, this.marked(release), this.stateFor(release));
    return {
      compare: (phase) =>
        this.transaction(process, () => {
          const row = this.rows.get(name);
          if (row === undefined) throw new Error('removed');
          const check = plan().checks[phase];
          if (check.kind === 'behind') throw new Error(check.message);
          this.rows.set(name, { ...row, schemaExternal: release });
          return check.kind === 'wait' ? check.blockedBy : [];
        }),
      update: () =>
        this.transaction(process, () => {
          const { checks, targets } = plan();
          if (checks.schema.kind !== 'proceed') return false;
          if (release < schemaOf(this.stateFor(release), APPLICATION).oldestCompatible) {
            throw new Error('the schema is more recent');
          }
          this.migrate(targets.get(APPLICATION));
          return true;
        }),
    };
  }

  private migrate(version = 0): void {
    if (version <= this.schema) return;
    if (version === this.broken) throw new Error('the migration fails');
    this.schema = version;
    this.checkInvariant();
  }

  /** No member serves on a schema that its release does not support. */
  private checkInvariant(): void {
    for (const [name, { state, release }] of this.running()) {
      if (state.name === 'ready' && !this.supports(release)) {
        this.violations.push(`${name} serves with release ${release} on schema ${this.schema}`);
      }
    }
  }

  private check(phase: UpgradePhase, release: number) {
    return checkRelease(phase, this.marked(release), [...this.rows.values()]);
  }

  private canJoin(name: string, release: number): boolean {
    return canJoinOnline(name, this.marked(release), this.stateFor(release));
  }

  private isLegacy(release: number): boolean {
    return this.isFirstLegacy && release === 1;
  }

  private kindsOf(release: number): MigrationKind[] {
    return Array.from({ length: release }, (_, index) => this.kinds[index] ?? 'unmarked');
  }

  private marked(release: number): MarkedRelease {
    const kinds = this.kindsOf(release);
    const compatibility = { requiredSchema: requiredVersion(kinds), optionalExtensions: [] };
    return {
      versions: versionsOf(release),
      extensions: [],
      kinds: new Map([[APPLICATION, kinds]]),
      ...(!this.isLegacy(release) && { compatibility }),
    };
  }

  /** The database, as far as `release` understands it. */
  private stateFor(release: number): SchemaState {
    const isAware = !this.isLegacy(release);
    return {
      internal: INTERNAL,
      applied: new Map([[APPLICATION, this.schema]]),
      expansions: this.kindsOf(this.schema).flatMap((kind, index) =>
        isAware && kind === 'expand' ? { owner: APPLICATION, version: index + 1, name: '' } : [],
      ),
      members: [...this.rows.values()].map((row): MemberState => ({
        ...row,
        versions: new Map([[APPLICATION, row.schemaExternal]]),
        requiredFeatures: new Map(),
        compatibility: isAware ? this.marked(row.schemaExternal).compatibility : undefined,
      })),
    };
  }

  /** Admits one writer at a time. It takes time, and has no effect if its process dies before the commit. */
  private async transaction<T>({ incarnation }: Process, work: () => T): Promise<T> {
    const before = this.lock;
    let release = () => {};
    this.lock = new Promise((resolve) => {
      release = resolve;
    });
    try {
      await before;
      await new Promise((resolve) => {
        setTimeout(resolve, this.chance.delay());
      });
      incarnation.signal.throwIfAborted();
      return work();
    } finally {
      release();
    }
  }

  private happen(process: Process, event: LifecycleEvent): void {
    const next = nextState(process.state, event);
    if (next === undefined) {
      this.violations.push(`${event.type} is not possible in ${process.state.name}`);
    } else {
      process.state = next;
    }
  }

  private insert(
    name: string,
    release: number,
    rest: Pick<MemberRelease, 'role' | 'heartbeat'>,
  ): void {
    this.rows.set(name, {
      id: this.nextId,
      name,
      schemaInternal: INTERNAL,
      schemaExternal: release,
      extensions: [],
      ...rest,
    });
    this.nextId += 1;
  }

  private running(): [string, Process][] {
    return [...this.processes];
  }
}

function versionsOf(release: number): SchemaVersions {
  return { internal: INTERNAL, external: release };
}

function newProcess(release: number, state: LifecycleState): Process {
  return { release, state, notices: new UpgradeNotices(), incarnation: new AbortController() };
}
