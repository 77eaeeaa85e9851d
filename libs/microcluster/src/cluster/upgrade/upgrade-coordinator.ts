/** Migrates an open database to a schema that this release supports (protocol.md, "Schema versions"). */
import { channel } from 'node:diagnostics_channel';
import path from 'node:path';
import type { DqliteDataSource, SqlEngine } from '@microcluster/dqlite';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { ApplicationDataSource } from '../../database/application/application-data-source.js';
import { usingReserve } from '../../database/engine/guarded-engine.js';
import {
  BOOTSTRAP_MEMBER_ID,
  checkRelease,
  isHalfJoined,
  isNewer,
  type Compatibility,
  type MemberRelease,
  type UpgradePhase,
  type VersionCheck,
} from '../../database/migrations/apply/check-versions.js';
import { requireMigratable } from '../../database/migrations/apply/core-schema.js';
import { applyGlobalPatch, hasGlobalPatch } from '../../database/migrations/apply/global-patch.js';
import { restoreSchemaVersions } from '../../database/migrations/apply/lost-versions.js';
import { guardSchema, isRejectedByGuard } from '../../database/migrations/apply/schema-guard.js';
import {
  announceRelease,
  readSchemaState,
  ruleOutRollback,
  schemaOf,
  type OwnerVersions,
  type SchemaState,
} from '../../database/migrations/apply/schema-state.js';
import type {
  AppliedMigrations,
  MigrationOptions,
} from '../../database/migrations/apply/migrations.js';
import { localRowMissing } from '../../database/sql/database-errors.js';
import { executorOf, sessionsOf } from '../../database/sql/typeorm-session.js';
import { DatabaseEpoch } from '../../database/tables/database-epoch.js';
import { MembersTable } from '../../database/tables/members-table.js';
import { readSchemaVersions, type SchemaVersions } from '../../database/tables/schema-versions.js';
import { UpdateTable } from '../../database/tables/update-table.js';
import type { DryRunProgress } from '../../database/migrations/dry-run/dry-run-progress.js';
import { errorMessage } from '../../errors/causes.js';
import { isDatabaseFullError } from '../../errors/database-full.js';
import { specificError } from '../../errors/specific-error.js';
import { Features, type FeatureVersions } from '../../settings/features.js';
import { kindOf, markedExtensions, withoutMark } from '../../settings/migration-marks.js';
import type { UpgradeReport } from '../../protocol/upgrade-report.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { recoveryDigestFile } from '../../state/recovery-digest.js';
import { awaitUpgrade } from './await-upgrade.js';
import { FailedMigrations } from './failed-migrations.js';
import { Migrator, RETRY_OPTIONS, type MigrationLists } from './migrator.js';
import {
  dueContracts,
  isOrdinaryRestart,
  pendingVersions,
  planUpgrade,
  requiredVersion,
  type MarkedRelease,
} from './plan-upgrade.js';
import { ReleaseHistory } from './release-history.js';
import { rejectReplacedMigrations } from './replaced-migrations.js';
import { retryFailedMigration } from './retry-failed-migration.js';
import type { UpgradeNotices } from './upgrade-notices.js';
import { describeSchemas } from './upgrade-status.js';
import { UpgradeDryRun, type UpgradeDryRunResult } from './upgrade-dry-run.js';

/** A file of statements that run once at the next start (protocol.md, "State directory"). */
const PATCH_FILE = 'patch.global.sql';
/** Publishes the application's migrations once the member can serve. `microcluster dev` detects edits with it. */
const MIGRATED = channel('microcluster:migrated');

/** Called when a member has started with newer versions than it had stored. */
export type OnUpgraded = (member: string, from: SchemaVersions, to: SchemaVersions) => void;
/**
 * Called with the names of the members that block the upgrade, or with the reason why the migrations cannot be applied.
 */
export type Waiting = (blockedBy: readonly string[], failure?: string) => void;

/**
 * Called before the cluster's data is migrated, possibly more than once. It must not reject.
 *
 * @param schema identifies the present schema
 */
export type BeforeMigration = (schema: string, signal: AbortSignal) => Promise<void>;

/** Another member has changed its release between the comparison and the migrations. */
class ComparisonOutdatedError extends Error {}

/** Checks versions and applies migrations. The application may use the database only after passing this gate. */
export class UpgradeCoordinator implements MarkedRelease {
  readonly kinds: MarkedRelease['kinds'];
  readonly compatibility: Compatibility;
  private readonly migrator: Migrator;
  private readonly dryRun: UpgradeDryRun;
  private readonly history: ReleaseHistory;
  private waitingReason: string | undefined;
  private contractFailure: string | undefined;
  private beforeMigration: BeforeMigration = () => Promise.resolve();

  constructor(
    private readonly args: ParsedDaemonArgs,
    private readonly dataSource: DqliteDataSource,
    /** The versions that this release knows. */
    readonly versions: SchemaVersions,
    /** This release's API extensions, internal ones first. */
    readonly extensions: readonly string[],
    private readonly notices: UpgradeNotices,
    private readonly application: Pick<ApplicationDataSource, 'open'>,
    private readonly onUpgraded: OnUpgraded = () => undefined,
    private readonly features: Features = new Features(),
  ) {
    const { all, classes } = features;
    const target = { external: args.migrations, features: all, classes };
    this.migrator = new Migrator(dataSource, target, args.logger);
    this.dryRun = new UpgradeDryRun({ args, dataSource, migrator: this.migrator }, this);
    this.history = new ReleaseHistory(args, this);
    this.kinds = new Map(
      [...this.migrator.lists].map(([owner, list]) => [owner, list.map(kindOf)]),
    );
    this.compatibility = {
      requiredSchema: requiredVersion(args.migrations.map(kindOf)),
      optionalExtensions: markedExtensions(args.apiExtensions),
    };
  }

  /** The versions of this release's features. */
  get featureVersions(): FeatureVersions {
    return this.features.versions;
  }

  get migrationLists(): MigrationLists {
    return this.migrator.lists;
  }

  onBeforeMigration(listener: BeforeMigration): void {
    this.beforeMigration = listener;
  }

  /** Creates the schema of a new database, without comparing releases. */
  async create(): Promise<void> {
    await this.apply();
    await this.write((executor) => this.announce(executor, BOOTSTRAP_MEMBER_ID));
    await this.history.begin();
    await this.application.open();
  }

  /** Applies the pending migrations. @returns whether there were any */
  async apply(options?: MigrationOptions): Promise<boolean> {
    const hasMigrated = await this.migrator.apply(options);
    this.publishMigrations();
    return hasMigrated;
  }

  /** Applies the `contract` migrations that every member has. Call this only after {@link pass}. */
  async applyContracts(signal: AbortSignal): Promise<void> {
    const upTo = async (executor: SqlExecutor) =>
      dueContracts(this, await readSchemaState(executor));
    const state = await this.state(signal);
    await this.prepareMigration(state, dueContracts(this, state), signal);
    try {
      await this.migrator.apply({ upTo }, signal);
    } catch (error) {
      this.contractFailure = errorMessage(error);
      throw error;
    }
  }

  state(signal?: AbortSignal): Promise<SchemaState> {
    return this.read(readSchemaState, signal);
  }

  async status(signal?: AbortSignal): Promise<UpgradeReport> {
    const read = async (executor: SqlExecutor) => ({
      state: await readSchemaState(executor),
      rollout: await new UpdateTable(executor).activeVersion(),
    });
    const { state, rollout } = await this.dataSource.withOptions(
      { internal: true, consistency: 'leader' },
      () => this.read(read, signal),
    );
    const earlier = this.history.earlierReleases(state);
    return {
      schemas: describeSchemas(this.migrator.lists, state),
      ...(earlier.length > 0 && { earlier }),
      ...(rollout !== undefined && { rollout }),
      waiting_reason: this.waitingReason,
      contract_failure: pendingVersions(this, state).size > 0 ? this.contractFailure : undefined,
    };
  }

  /**
   * Applies the pending migrations to a different database, or within the caller's transaction.
   *
   * @param engine is closed afterwards
   * @throws SchemaUpdateError if a migration fails
   */
  applyOn(
    engine: SqlEngine,
    signal: AbortSignal,
    options?: MigrationOptions,
  ): Promise<AppliedMigrations> {
    return this.migrator.withSession(engine, signal, (session) =>
      this.migrator.applyIn(session, options),
    );
  }

  /**
   * Runs the whole upgrade, with its checks, on a copy of the cluster's database.
   *
   * @param copy is closed afterwards
   * @throws SchemaUpdateError if the upgrade would fail
   */
  tryOn(
    copy: SqlEngine,
    progress: DryRunProgress,
    signal: AbortSignal,
  ): Promise<UpgradeDryRunResult> {
    return this.dryRun.whole(copy, progress, signal);
  }

  /**
   * Writes this member's release to its row, and applies the migrations that it needs, as soon as all members
   * support them. The migrations get a dry run on a copy of the data before the others learn of this release.
   *
   * @param name this member's name. Its row must exist.
   * @param waiting called after each check with the names of the members that are behind
   * @returns whether members may have been waiting for this one, because it was the last to upgrade or has migrated
   * @throws MicroclusterError if this member is behind; SchemaUpdateError if a migration fails for the first time (see
   * {@link retryFailedMigration})
   */
  async pass(name: string, signal: AbortSignal, waiting: Waiting): Promise<boolean> {
    let endsWait = await this.applyPatch();
    await this.checkSchemaVersions();
    const before = await this.read((executor) => storedVersions(executor, name));
    const { versions: release, notices } = this;
    const { stateDir, logger } = this.args;
    await retryFailedMigration(
      { release, failed: new FailedMigrations(stateDir), notices, logger },
      async (hasFailed) => {
        // The member must store its release to start, and the operator needs a running member to free space.
        if (await usingReserve(() => this.upgrade(name, hasFailed, signal, waiting)))
          endsWait = true;
      },
      signal,
      (failure) => waiting([], failure),
    );
    await this.advanceEpochAfterRecovery();
    await this.history.save();
    await this.application.open();
    if (before !== undefined && isNewer(this.versions, before)) {
      this.onUpgraded(name, before, this.versions);
    }
    return endsWait;
  }

  /** Like {@link pass}, for a joining member. Its admission has compared everything but its features. */
  async passAsJoiner(name: string, signal: AbortSignal, waiting: Waiting): Promise<void> {
    if (this.featureVersions.size > 0) {
      const check = planUpgrade(name, this, await this.state(signal)).checks.schema;
      if (check.kind === 'wait') {
        const message = `The joining member has a newer version of a feature than ${check.blockedBy.join(', ')}`;
        throw specificError('RELEASE_DIFFERS', message);
      }
    }
    await this.pass(name, signal, waiting);
  }

  /**
   * Like {@link pass}, but neither announces a release nor migrates, because the member is about to leave.
   *
   * @throws MicroclusterError unless the member has stored this release, and can use the present schema
   */
  async passUnchanged(name: string, signal: AbortSignal): Promise<void> {
    if (!isOrdinaryRestart(name, this, await this.state(signal))) {
      throw specificError(
        'RELEASE_DIFFERS',
        `The cluster has no member "${name}" with this release`,
      );
    }
    await this.application.open();
  }

  /** @returns like {@link pass} */
  private async upgrade(
    name: string,
    hasFailed: boolean,
    signal: AbortSignal,
    waiting: Waiting,
  ): Promise<boolean> {
    const { args, dataSource, migrator } = this;
    const state = await this.state(signal);
    await this.history.load(name);
    await rejectReplacedMigrations({ args, dataSource, migrator }, state, signal);
    if (isOrdinaryRestart(name, this, state)) {
      // Check with a read first. All members may start at once, and would spend most of their start waiting for the
      // write lock.
      if (!(await this.read((executor) => migrator.isApplied(executor), signal))) {
        // This only completes the records, which can wait for a start at which the database has room.
        await migrator.apply({ upTo: () => new Map() }).catch((error: unknown) => {
          if (!isDatabaseFullError(error)) throw error;
        });
      }
      this.publishMigrations();
      return false;
    }
    await this.dryRun.beforeAnnouncement(name, state, hasFailed, signal);
    const prepare = async (): Promise<void> => {
      const current = await this.state(signal);
      const { checks, targets } = planUpgrade(name, this, current);
      if (checks.schema.kind === 'proceed') await this.prepareMigration(current, targets, signal);
    };
    // Prepare before the announcement if possible. After it, every waiting member would do the same.
    await prepare();
    // If others wait only for this member's stored release, it must notify them.
    let isLast = Object.values(planUpgrade('', this, state).checks).some(
      ({ kind }) => kind === 'wait',
    );
    let hasMigrated = false;
    const steps = {
      compare: (phase: UpgradePhase) => this.compare(phase, name),
      update: async () => {
        await prepare();
        const outcome = await this.applyUnlessRejected(name);
        hasMigrated ||= outcome === 'migrated';
        return outcome !== 'rejected';
      },
    };
    await awaitUpgrade(steps, this.notices, signal, (blockedBy) => {
      isLast = false;
      waiting(blockedBy);
    });
    const previous = state.members.find((member) => member.name === name);
    if (previous !== undefined && previous.compatibility === undefined && !isHalfJoined(previous)) {
      await this.write((executor) => ruleOutRollback(executor, previous.versions));
    }
    return isLast || hasMigrated;
  }

  private async prepareMigration(
    state: SchemaState,
    targets: OwnerVersions,
    signal: AbortSignal,
  ): Promise<void> {
    const isPending =
      this.versions.internal > state.internal ||
      [...targets].some(([owner, version]) => version > schemaOf(state, owner).applied);
    if (!isPending) return;
    await this.beforeMigration(JSON.stringify([state.internal, ...state.applied]), signal);
  }

  private publishMigrations(): void {
    MIGRATED.publish({ migrations: this.args.migrations.map(withoutMark) });
  }

  /** Every member that took part in a recovery does this, because any of them may be the first to start. */
  private async advanceEpochAfterRecovery(): Promise<void> {
    const recovery = await recoveryDigestFile.read(this.args.stateDir);
    if (recovery === undefined || this.featureVersions.size === 0) return;
    await this.write((executor) =>
      new DatabaseEpoch(executor).advanceForRecovery(recovery, currentDate()),
    );
  }

  /** Rejects a schema that is too old, and restores the versions if the operator has emptied all tables. */
  private async checkSchemaVersions(): Promise<void> {
    const check = () =>
      this.dataSource.readTransaction((manager) => readSchemaVersions(executorOf(manager)));
    const { internal } = await this.dataSource.retrying(check, RETRY_OPTIONS);
    if (internal > 0) return requireMigratable(internal);
    const versions = await this.write((executor) => restoreSchemaVersions(executor, currentDate()));
    if (versions === undefined) return;
    this.args.logger.warn({ event: 'schema-versions-refilled', ...versions });
  }

  /** Returns the members that block this release. @param members all rows of the member table */
  blockers(members: readonly MemberRelease[]): readonly string[] {
    const checks = [
      checkRelease('schema', this, members),
      checkRelease('extensions', this, members),
    ];
    return [...new Set(checks.flatMap((check) => (check.kind === 'wait' ? check.blockedBy : [])))];
  }

  /** Whether an operator or a recovery has left statements that {@link pass} will run first. */
  hasPatch(): Promise<boolean> {
    return hasGlobalPatch(path.join(this.args.stateDir, PATCH_FILE));
  }

  private async applyPatch(): Promise<boolean> {
    const file = path.join(this.args.stateDir, PATCH_FILE);
    const apply = () => sessionsOf(this.dataSource)((session) => applyGlobalPatch(session, file));
    const isApplied = await this.dataSource.retrying(apply, RETRY_OPTIONS);
    if (isApplied) this.args.logger.log({ event: 'patch-applied', file });
    return isApplied;
  }

  private async applyUnlessRejected(name: string): Promise<'migrated' | 'unchanged' | 'rejected'> {
    const upTo = async (executor: SqlExecutor) => {
      const { checks, targets } = planUpgrade(name, this, await readSchemaState(executor));
      if (checks.schema.kind !== 'proceed') throw new ComparisonOutdatedError();
      return targets;
    };
    try {
      return (await this.apply({ upTo, enforceClaims: true })) ? 'migrated' : 'unchanged';
    } catch (error) {
      if (!isRejectedByGuard(error) && !(error instanceof ComparisonOutdatedError)) throw error;
      return 'rejected';
    }
  }

  private compare(phase: UpgradePhase, name: string): Promise<readonly string[]> {
    const { versions, extensions } = this;
    return this.write(async (executor) => {
      const table = new MembersTable(executor);
      const members = await table.list();
      const self = members.find((member) => member.name === name);
      if (self === undefined) throw localRowMissing(name);
      const plan = planUpgrade(name, this, await readSchemaState(executor, members));
      const blockedBy = this.blockersIn(plan.checks[phase]);
      await table.updateRelease(name, versions, extensions);
      await this.announce(executor, self.id);
      const before = { internal: self.schemaInternal, external: self.schemaExternal };
      if (isNewer(before, versions)) await guardSchema(executor);
      this.setWaitingReason(blockedBy.length > 0 ? plan.waitingReason : undefined);
      return blockedBy;
    });
  }

  private setWaitingReason(reason: string | undefined): void {
    if (reason !== undefined && reason !== this.waitingReason) {
      this.args.logger.log({ event: 'upgrade-waiting', reason });
    }
    this.waitingReason = reason;
  }

  private announce(executor: SqlExecutor, memberId: number): Promise<void> {
    const { featureVersions, versions, compatibility } = this;
    const required = new Map(
      [...featureVersions.keys()].map((name) => [
        name,
        requiredVersion(this.kinds.get(name) ?? []),
      ]),
    );
    return announceRelease(
      executor,
      memberId,
      featureVersions,
      versions.external,
      compatibility,
      required,
    );
  }

  private read<T>(work: (executor: SqlExecutor) => Promise<T>, signal?: AbortSignal): Promise<T> {
    return this.dataSource.retrying(
      () => this.dataSource.readTransaction((manager) => work(executorOf(manager))),
      { deadlineMs: this.args.timeouts.ready, idempotent: true, ...(signal && { signal }) },
    );
  }

  private write<T>(work: (executor: SqlExecutor) => Promise<T>): Promise<T> {
    return this.dataSource.retryableTransaction(
      (manager) => work(executorOf(manager)),
      RETRY_OPTIONS,
    );
  }

  /** @throws if this member is behind. It stores no release then, so that no member waits for that release. */
  private blockersIn(check: VersionCheck): readonly string[] {
    if (check.kind !== 'behind') return check.kind === 'wait' ? check.blockedBy : [];
    this.args.logger.warn({ event: 'release-behind', newer: check.newer });
    throw specificError('RELEASE_DIFFERS', check.message, { verbatim: true });
  }
}

/** The versions in the row of the member called `name`, or `undefined` if there is no such row. */
async function storedVersions(
  executor: SqlExecutor,
  name: string,
): Promise<SchemaVersions | undefined> {
  const row = await new MembersTable(executor).byName(name);
  return row && { internal: row.schemaInternal, external: row.schemaExternal };
}
