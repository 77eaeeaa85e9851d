/** The processes of the development cluster. */
import { z } from 'zod';
import { anySignal } from '@microcluster/nest/timers';
import {
  editedMigrations,
  migrationsSchema,
  withNewMigrations,
  type Migrations,
} from './applied-migrations.js';
import { Child } from './child.js';
import type { DevState } from './dev-state.js';
import { inheritedEnvironment } from './environment.js';
import { formCluster } from './form-cluster.js';
import { printMemberLine, printProblem } from './output.js';
import type { MemberPlan } from './plan-members.js';

const PRELOAD = new URL('report-migrations.js', import.meta.url).href;
const INSPECT_PRELOAD = new URL('inspected-member.js', import.meta.url).href;
const STOP_GRACE_MS = 10_000;

const reportSchema = z.object({ migrations: migrationsSchema });

export class DevCluster {
  private readonly running = new Map<MemberPlan, Child>();
  /** The migrations of the running code, once a member has opened the database. */
  private migrations: Migrations = [];

  constructor(
    private readonly project: string,
    private readonly state: DevState,
    readonly members: readonly MemberPlan[],
  ) {}

  get isRunning(): boolean {
    return this.running.size > 0;
  }

  get editedMigrations(): string[] {
    return editedMigrations(this.state.record.migrations, this.migrations);
  }

  pidOf(member: MemberPlan): number | undefined {
    return this.running.get(member)?.pid;
  }

  /**
   * Starts all members, and resolves when they form a cluster.
   *
   * @param main the daemon's file, relative to the project
   * @param superseded aborts when the code has changed again
   * @param stop aborts when the tool exits
   */
  async start(main: string, superseded: AbortSignal, stop: AbortSignal): Promise<void> {
    this.migrations = [];
    const crash = new AbortController();
    for (const member of this.members) {
      const child = this.spawn(member, main);
      this.running.set(member, child);
      void this.reportCrash(member, child, crash);
    }
    const failed = anySignal(stop, crash.signal);
    try {
      await formCluster(this.members, anySignal(failed, superseded), failed);
    } catch (error) {
      throw crash.signal.reason ?? error;
    }
  }

  /**
   * Stops all members together. A member with an unmarked migration would wait for the others anyway.
   *
   * @param stop aborts when the tool exits. Until then, a member that may be paused in a debugger is not killed.
   */
  async stop(stop: AbortSignal): Promise<void> {
    const children = [...this.running];
    this.running.clear();
    await Promise.all(
      children.map(([{ name, debuggerAddress }, child]) =>
        child.stop(STOP_GRACE_MS, () => {
          const mayBePaused = debuggerAddress !== undefined && !stop.aborted;
          printProblem(
            mayBePaused
              ? `${name} has not shut down yet. If it is paused, resume it in the debugger. Ctrl-C kills it.`
              : `${name} did not shut down within ${STOP_GRACE_MS / 1_000} s, and was killed.`,
          );
          void child.wait(mayBePaused ? stop : AbortSignal.abort());
        }),
      ),
    );
  }

  private async reportCrash(
    member: MemberPlan,
    child: Child,
    crash: AbortController,
  ): Promise<void> {
    const { description } = await child.exited;
    // `stop` has removed a child whose exit is expected.
    if (this.running.get(member) !== child) return;
    this.running.delete(member);
    printProblem(`${member.name} ${description}. The next change restarts it.`);
    crash.abort(new Error(`${member.name} ${description}`));
  }

  private spawn(member: MemberPlan, main: string): Child {
    const { debuggerAddress } = member;
    const flags = ['--enable-source-maps', '--import', PRELOAD];
    if (debuggerAddress) flags.push(`--inspect=${debuggerAddress}`, '--import', INSPECT_PRELOAD);
    return new Child(process.execPath, [...flags, main], {
      cwd: this.project,
      env: {
        ...inheritedEnvironment(),
        STATE_DIR: member.stateDir,
        HTTP_ADDRESS: member.httpAddress,
        MICROCLUSTER_MANAGEMENT_ADDRESS: member.managementAddress,
        MICROCLUSTER_MANAGEMENT_URL: member.managementAddress,
      },
      onLine: (line) => printMemberLine(member, line),
      onMessage: (message) => {
        // Ignore other messages, which the application may send.
        const { data } = reportSchema.safeParse(message);
        if (data === undefined) return;
        this.migrations = data.migrations;
        const migrations = withNewMigrations(this.state.record.migrations, data.migrations);
        this.state.update({ migrations });
      },
    });
  }
}
