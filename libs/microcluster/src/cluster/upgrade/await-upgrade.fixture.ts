/** A cluster whose members run different releases, with an in-memory database and the test's fake clock. */
import {
  checkRelease,
  relevantMembers,
  type MemberRelease,
  type UpgradePhase,
} from '../../database/schema/check-versions.js';
import { PENDING } from '../../database/tables/members-table.js';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { zeroTime } from '../../protocol/time.js';
import {
  databaseStatus,
  nextState,
  type LifeCycleEvent,
  type LifeCycleState,
} from '../member/life-cycle.js';
import { checkWaitingRemoval } from '../removal/decide-waiting-removal.js';
import { awaitUpgrade, type UpgradeSteps } from './await-upgrade.js';
import { UpgradeNotices } from './upgrade-notices.js';

const INTERNAL = 6;

/** A running daemon. */
interface Process {
  readonly release: number;
  readonly notices: UpgradeNotices;
  readonly life: AbortController;
  state: LifeCycleState;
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
  ) {
    for (const name of names) {
      this.insert(name, 1, { role: 'voter', heartbeat: new Date() });
      this.processes.set(name, newProcess(1, { name: 'ready' }));
    }
  }

  get members(): string[] {
    return [...this.rows.keys()];
  }

  stateOf(name: string): LifeCycleState['name'] | 'down' {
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
    if (leader === undefined || leader[1].release !== release) return;
    if (this.rows.has(name) || this.processes.has(name)) return;
    if (this.check('schema', release).kind !== 'proceed') return;
    this.insert(name, release, { role: PENDING, heartbeat: zeroTime() });
    const process = newProcess(release, { name: 'starting' });
    this.processes.set(name, process);
    void this.run(name, process, () =>
      this.transaction(process, () => {
        const row = this.rows.get(name);
        if (row === undefined) throw new Error('removed');
        const check = this.check('schema', release);
        if (check.kind === 'behind') throw new Error(check.message);
        this.rows.set(name, { ...row, heartbeat: new Date() });
      }),
    );
  }

  /** Imitates SIGKILL: uncommitted work is lost, and the row stays. */
  crash(name: string): void {
    this.processes.get(name)?.life.abort(new Error('killed'));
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
    const { notices, life } = process;
    try {
      await awaitUpgrade(this.stepsOf(name, process), notices, life.signal, (blockedBy) => {
        this.happen(process, { type: 'wait', blockedBy });
      });
      await complete();
      life.signal.throwIfAborted();
    } catch {
      // The process exited because its start failed, or it was killed.
      if (this.processes.get(name) === process) this.processes.delete(name);
      return;
    }
    this.happen(process, { type: 'opened' });
    if (process.release !== this.schema) {
      this.violations.push(
        `${name} is ready with release ${process.release} on schema ${this.schema}`,
      );
    }
    for (const [, other] of this.running()) if (this.chance.arrives()) other.notices.notify();
  }

  private stepsOf(name: string, process: Process): UpgradeSteps {
    const { release } = process;
    return {
      compare: (phase) =>
        this.transaction(process, () => {
          const row = this.rows.get(name);
          if (row === undefined) throw new Error('removed');
          const check = this.check(phase, release, name);
          if (check.kind === 'behind') throw new Error(check.message);
          this.rows.set(name, { ...row, schemaExternal: release });
          return check.kind === 'wait' ? check.blockedBy : [];
        }),
      update: () =>
        this.transaction(process, () => {
          if (this.schema > release) throw new Error('the schema is more recent');
          if (this.schema === release) return true;
          // Imitates the trigger that a member installs when it returns to an older release.
          if (this.check('schema', release, name).kind === 'wait') return false;
          this.requireAgreement(name, release);
          if (release === this.broken) throw new Error('the migration fails');
          this.schema = release;
          return true;
        }),
    };
  }

  /** The central invariant: a migration never changes the schema under a member that is serving another release. */
  private requireAgreement(name: string, release: number): void {
    for (const [other, { state, release: theirs }] of this.running()) {
      if (state.name === 'ready' && theirs !== release) {
        this.violations.push(`${name} updates to ${release} while ${other} works with ${theirs}`);
      }
    }
  }

  private check(phase: UpgradePhase, release: number, self?: string) {
    const own = { versions: versionsOf(release), extensions: [] };
    const rows = [...this.rows.values()];
    if (self === undefined) return checkRelease(phase, own, rows);
    const counting = relevantMembers({ ...own, name: self }, versionsOf(this.schema), rows);
    return checkRelease(
      phase,
      own,
      counting.filter((row) => row.name !== self),
    );
  }

  /** Admits one writer at a time. It takes time, and has no effect if its process dies before the commit. */
  private async transaction<T>({ life }: Process, work: () => T): Promise<T> {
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
      life.signal.throwIfAborted();
      return work();
    } finally {
      release();
    }
  }

  private happen(process: Process, event: LifeCycleEvent): void {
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

function newProcess(release: number, state: LifeCycleState): Process {
  return { release, state, notices: new UpgradeNotices(), life: new AbortController() };
}
