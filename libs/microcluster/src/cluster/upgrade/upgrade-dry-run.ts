/** Tries an upgrade on a copy of the cluster's database. */
import type { SqlEngine } from '@microcluster/dqlite';
import type { DryRunResult } from '../../database/migrations/dry-run/deleted-data.js';
import type { DryRunProgress } from '../../database/migrations/dry-run/dry-run-progress.js';
import { dryRunMigrations, type DryRunDeps } from '../../database/migrations/dry-run/dry-run.js';
import { isHalfJoined } from '../../database/migrations/apply/check-versions.js';
import {
  hasOlder,
  readSchemaState,
  schemaOf,
  type SchemaState,
} from '../../database/migrations/apply/schema-state.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { pendingVersions, planUpgrade, type MarkedRelease } from './plan-upgrade.js';
import { rejectReplacedMigrations, type ReplacedMigrationDeps } from './replaced-migrations.js';

export interface UpgradeDryRunResult extends DryRunResult {
  /** `undefined` if the upgrade is online. */
  readonly waitingReason: string | undefined;
  readonly hasContracts: boolean;
}

export interface UpgradeDryRunDeps extends ReplacedMigrationDeps {
  readonly args: ParsedDaemonArgs;
}

export class UpgradeDryRun {
  constructor(
    private readonly deps: UpgradeDryRunDeps,
    private readonly release: MarkedRelease,
  ) {}

  /** Includes the `contract` migrations, and closes `copy`. @throws SchemaUpdateError if the upgrade would fail */
  whole(
    copy: SqlEngine,
    progress: DryRunProgress,
    signal: AbortSignal,
  ): Promise<UpgradeDryRunResult> {
    const { args, migrator } = this.deps;
    return migrator.withSession(copy, signal, async (session, dataSource) => {
      const state = await readSchemaState(session);
      await rejectReplacedMigrations({ args, dataSource, migrator }, state, signal);
      const result = await migrator.dryRunIn(session, progress);
      const { targets, waitingReason } = planUpgrade('', this.release, state);
      const hasContracts = [...pendingVersions(this.release, state)].some(
        ([owner, version]) => version !== targets.get(owner),
      );
      return { ...result, waitingReason, hasContracts };
    });
  }

  /**
   * The last member to be upgraded skips the dry run: the cluster is out of service in the meantime, and a migration
   * that fails on the real data is rolled back anyway. There are two exceptions. The framework's migrations run in a
   * separate transaction, which would stay committed. A migration that has failed before should not lock the database
   * again.
   */
  async beforeAnnouncement(
    name: string,
    state: SchemaState,
    hasFailed: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const { args, dataSource, migrator } = this.deps;
    const { targets } = planUpgrade(name, this.release, state);
    const others = state.members.filter((member) => member.name !== name && !isHalfJoined(member));
    const isNeeded = [...targets].some(
      ([owner, version]) =>
        version > schemaOf(state, owner).applied && (hasFailed || hasOlder(others, owner, targets)),
    );
    if (!isNeeded && this.release.versions.internal <= state.internal) return;
    const { stateDir, minimumFreeBytes, updateTrialTimeout: timeoutMs, logger } = args;
    const apply: DryRunDeps['apply'] = (copy, progress, timeout) =>
      migrator.withSession(copy, timeout, (session) =>
        migrator.dryRunIn(session, progress, { upTo: () => targets }),
      );
    await dryRunMigrations(
      { stateDir, minimumFreeBytes, timeoutMs, logger, apply },
      dataSource,
      signal,
    );
  }
}
