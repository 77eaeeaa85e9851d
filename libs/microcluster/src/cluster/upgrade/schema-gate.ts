/**
 * Migrates an open database to this release's schema, after waiting for all members to be upgraded (protocol.md,
 * "Schema versions").
 */
import { channel } from 'node:diagnostics_channel';
import path from 'node:path';
import type { DqliteDataSource, SqlEngine } from '@microcluster/dqlite';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { EntityManager } from 'typeorm';
import type { ApplicationDataSource } from '../../database/application/application-data-source.js';
import {
  checkRelease,
  isNewer,
  relevantMembers,
  type MemberRelease,
  type Release,
  type UpgradePhase,
  type VersionCheck,
} from '../../database/schema/check-versions.js';
import { applyGlobalPatch, hasGlobalPatch } from '../../database/schema/global-patch.js';
import { restoreSchemaVersions } from '../../database/schema/lost-versions.js';
import { exchangeReleases, storedVersions } from '../../database/schema/release-exchange.js';
import { guardSchema, isRejectedByGuard } from '../../database/schema/schema-guard.js';
import {
  applyMigrations,
  hasApplied,
  type AppliedMigrations,
  type SchemaTarget,
} from '../../database/schema/migrations.js';
import { executorOf, sessionsOf } from '../../database/sql/typeorm-session.js';
import { MembersTable } from '../../database/tables/members-table.js';
import { readSchemaVersions, type SchemaVersions } from '../../database/tables/schema-versions.js';
import { dryRunMigrations } from '../../database/migration-dry-run/dry-run.js';
import { specificError } from '../../errors/specific-error.js';
import { Features, type FeatureVersions } from '../../settings/features.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { awaitUpgrade } from './await-upgrade.js';
import { FailedMigrations } from './failed-migrations.js';
import { FeatureGate, FeatureRolledBackError } from './feature-gate.js';
import { retryFailedMigration } from './retry-failed-migration.js';
import type { UpgradeNotices } from './upgrade-notices.js';

/** The statement timeout, in milliseconds. Migrations and patches may rebuild large tables. */
const MIGRATION_TIMEOUT_MS = 60 * 60_000;
/**
 * Another member may be migrating, which locks the database until it finishes. Members that start together also cause
 * elections. Retries are safe, because a second comparison or migration finds what the first has stored.
 */
const RETRY_OPTIONS = { deadlineMs: MIGRATION_TIMEOUT_MS, idempotent: true };
/** A file of statements that run once at the next start (protocol.md, "State directory"). */
const PATCH_FILE = 'patch.global.sql';
/** Publishes the application's migrations whenever the database has all of them. `microcluster dev` detects edits with it. */
const MIGRATED = channel('microcluster:migrated');

/** Called when a member has started with newer versions than it had stored. */
export type OnUpgraded = (member: string, from: SchemaVersions, to: SchemaVersions) => void;
/**
 * Called with the names of the members that block the upgrade, or with the reason why the migrations cannot be applied.
 */
export type Waiting = (blockedBy: readonly string[], failure?: string) => void;

/** Checks versions and applies migrations. The application may use the database only after passing this gate. */
export class SchemaGate implements Release {
  private readonly featureGate: FeatureGate;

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
    this.featureGate = new FeatureGate(features.versions, dataSource, RETRY_OPTIONS);
  }

  /** The versions of this release's features. */
  get featureVersions(): FeatureVersions {
    return this.featureGate.versions;
  }

  /** Creates the schema of a new database, without comparing releases. */
  async create(): Promise<void> {
    await this.apply();
    await this.featureGate.announceFirstMember();
    await this.application.open();
  }

  /** Applies the pending migrations. */
  async apply(precondition?: SchemaTarget['precondition']): Promise<void> {
    const update = () => this.updateThrough(this.dataSource, precondition);
    const applied = await this.dataSource.retrying(update, RETRY_OPTIONS);
    if (hasApplied(applied)) {
      this.args.logger.log({ event: 'schema-updated', ...applied });
    }
    MIGRATED.publish({ migrations: this.args.migrations });
  }

  /**
   * Applies the pending migrations to a different database, or within the caller's transaction.
   *
   * @param engine is closed afterwards
   * @throws SchemaUpdateError if a migration fails
   */
  async applyOn(engine: SqlEngine, signal: AbortSignal): Promise<AppliedMigrations> {
    const source = this.dataSource.onEngine(engine);
    await source.initialize();
    try {
      const callOptions = { signal, deadlineMs: MIGRATION_TIMEOUT_MS };
      return await source.withOptions(callOptions, () => this.updateThrough(source));
    } finally {
      await source.destroy();
    }
  }

  /**
   * Writes this member's release to its row, and applies the pending migrations once every member has them. Before the
   * others have to wait for this release, the migrations get a dry run on a copy of the data.
   *
   * @param name this member's name. Its row must exist.
   * @param waiting called after each check with the names of the members that are behind
   * @throws MicroclusterError if this member is behind; SchemaUpdateError if a migration fails for the first time (see
   * {@link retryFailedMigration})
   */
  async pass(name: string, signal: AbortSignal, waiting: Waiting): Promise<void> {
    await this.applyPatch();
    await this.restoreSchemaVersions();
    const before = await this.storedVersions(name);
    const { versions: release, notices } = this;
    const { stateDir, logger } = this.args;
    await retryFailedMigration(
      { release, failed: new FailedMigrations(stateDir), notices, logger },
      (hasFailed) => this.upgrade(name, hasFailed, signal, waiting),
      signal,
      (failure) => waiting([], failure),
    );
    await this.featureGate.advanceEpochAfterRecovery(stateDir);
    await this.application.open();
    if (before !== undefined && isNewer(this.versions, before)) {
      this.onUpgraded(name, before, this.versions);
    }
  }

  /** Like {@link pass}, for a joining member. Its admission has compared everything but its features. */
  async passAsJoiner(name: string, signal: AbortSignal, waiting: Waiting): Promise<void> {
    await this.featureGate.requireJoinable(name, signal);
    await this.pass(name, signal, waiting);
  }

  private async upgrade(
    name: string,
    hasFailed: boolean,
    signal: AbortSignal,
    waiting: Waiting,
  ): Promise<void> {
    if (await this.needsDryRun(name, hasFailed)) await this.tryUpdates(signal);
    const steps = {
      compare: (phase: UpgradePhase) => this.compare(phase, name),
      update: () => this.applyUnlessRejected(name),
    };
    await awaitUpgrade(steps, this.notices, signal, waiting);
  }

  private updateThrough(
    source: DqliteDataSource,
    precondition?: SchemaTarget['precondition'],
  ): Promise<AppliedMigrations> {
    return sessionsOf(source)((session) =>
      applyMigrations(session, {
        extensions: this.extensions,
        external: this.args.migrations,
        features: this.features.all,
        ...(precondition && { precondition }),
      }),
    );
  }

  /** The operator may have emptied all tables, including the one with the schema versions. */
  private async restoreSchemaVersions(): Promise<void> {
    const check = () =>
      this.dataSource.readTransaction((manager) => readSchemaVersions(executorOf(manager)));
    const { internal } = await this.dataSource.retrying(check, RETRY_OPTIONS);
    if (internal > 0) return;
    const refill = (manager: EntityManager) =>
      restoreSchemaVersions(executorOf(manager), currentDate());
    const versions = await this.dataSource.retryableTransaction(refill, RETRY_OPTIONS);
    if (versions === undefined) return;
    this.args.logger.warn({ event: 'schema-versions-refilled', ...versions });
  }

  /** The versions that this member stored during its last run. */
  private storedVersions(name: string): Promise<SchemaVersions | undefined> {
    const read = () =>
      this.dataSource.readTransaction((manager) => storedVersions(executorOf(manager), name));
    return this.dataSource.retrying(read, {
      deadlineMs: this.args.timeouts.ready,
      idempotent: true,
    });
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

  private async applyPatch(): Promise<void> {
    const file = path.join(this.args.stateDir, PATCH_FILE);
    const apply = () => sessionsOf(this.dataSource)((session) => applyGlobalPatch(session, file));
    const isApplied = await this.dataSource.retrying(apply, RETRY_OPTIONS);
    if (isApplied) this.args.logger.log({ event: 'patch-applied', file });
  }

  /**
   * The last member to be upgraded skips the dry run: the cluster is out of service in the meantime, and a migration
   * that fails on the real data is rolled back anyway. There are two exceptions. The framework's migrations run in a
   * separate transaction, which would stay committed. A migration that has failed before should not lock the database
   * again.
   */
  private needsDryRun(name: string, hasFailed: boolean): Promise<boolean> {
    const check = async (manager: EntityManager) => {
      const executor = executorOf(manager);
      const schema = await readSchemaVersions(executor);
      if (!isNewer(this.versions, schema) && !(await this.featureGate.hasPending(executor))) {
        return false;
      }
      if (hasFailed || this.versions.internal > schema.internal) return true;
      if ((await this.featureGate.check(executor, name)).kind === 'wait') return true;
      const members = await new MembersTable(executor).list();
      const others = members.filter((member) => member.name !== name);
      return checkRelease('schema', this, others).kind === 'wait';
    };
    return this.dataSource.retrying(() => this.dataSource.readTransaction(check), {
      deadlineMs: this.args.timeouts.ready,
      idempotent: true,
    });
  }

  private async tryUpdates(signal: AbortSignal): Promise<void> {
    const { stateDir, minimumFreeBytes, updateTrialTimeout: timeoutMs, logger } = this.args;
    const apply = (copy: SqlEngine, timeout: AbortSignal) => this.applyOn(copy, timeout);
    const deps = { stateDir, minimumFreeBytes, timeoutMs, logger, apply };
    await dryRunMigrations(deps, this.dataSource, signal);
  }

  private async applyUnlessRejected(name: string): Promise<boolean> {
    try {
      await this.apply((session) => this.featureGate.requireUnblocked(session, name));
      return true;
    } catch (error) {
      if (!isRejectedByGuard(error) && !(error instanceof FeatureRolledBackError)) throw error;
      return false;
    }
  }

  private compare(phase: UpgradePhase, name: string): Promise<readonly string[]> {
    const { versions, extensions } = this;
    const exchange = async (manager: EntityManager) => {
      const own = { name, versions, extensions };
      const executor = executorOf(manager);
      const before = await storedVersions(executor, name);
      const members = await exchangeReleases(executor, own);
      const schema = await readSchemaVersions(executor);
      const blockedBy = [
        ...this.blockersIn(checkRelease(phase, own, relevantMembers(own, schema, members))),
        ...this.blockersIn(await this.featureGate.exchange(executor, name, members)),
      ];
      if (before !== undefined && isNewer(before, versions)) await guardSchema(executor);
      return [...new Set(blockedBy)];
    };
    return this.dataSource.retryableTransaction(exchange, RETRY_OPTIONS);
  }

  /** @throws if this member is behind. That rolls back, so that no member waits for the versions that it has stored. */
  private blockersIn(check: VersionCheck): readonly string[] {
    if (check.kind !== 'behind') return check.kind === 'wait' ? check.blockedBy : [];
    this.args.logger.warn({ event: 'release-behind', newer: check.newer });
    throw specificError('RELEASE_DIFFERS', check.message, { verbatim: true });
  }
}
