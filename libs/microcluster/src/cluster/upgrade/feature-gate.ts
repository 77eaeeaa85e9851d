/** The features' part of the upgrade protocol (protocol.md, "Features"). */
import type { DqliteDataSource, RetryCallOptions } from '@microcluster/dqlite';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { checkFeatures, pendingFeatures } from '../../database/schema/check-features.js';
import {
  BOOTSTRAP_MEMBER_ID,
  type MemberRelease,
  type VersionCheck,
} from '../../database/schema/check-versions.js';
import { localRowMissing } from '../../database/sql/database-errors.js';
import { executorOf } from '../../database/sql/typeorm-session.js';
import { DatabaseEpoch } from '../../database/tables/database-epoch.js';
import { FeaturesTable } from '../../database/tables/features-table.js';
import { specificError } from '../../errors/specific-error.js';
import type { FeatureVersions } from '../../settings/features.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { readRecoveryDigest } from '../../state/recovery-digest.js';

/** A member has returned to an older version of a feature between the comparison and the migrations. */
export class FeatureRolledBackError extends Error {}

/** A method with an `executor` runs in the caller's transaction. A `name` is this member's. */
export class FeatureGate {
  constructor(
    readonly versions: FeatureVersions,
    private readonly dataSource: DqliteDataSource,
    private readonly retryOptions: RetryCallOptions,
  ) {}

  /** Stores this member's features, and compares them with the database's and with the other members'. */
  async exchange(
    executor: SqlExecutor,
    name: string,
    members: readonly MemberRelease[],
  ): Promise<VersionCheck> {
    const self = members.find((member) => member.name === name);
    if (self === undefined) throw localRowMissing(name);
    await new FeaturesTable(executor).announce(self.id, this.versions);
    return this.check(executor, name);
  }

  /** Compares the features without storing them. */
  async check(executor: SqlExecutor, name: string): Promise<VersionCheck> {
    if (this.versions.size === 0) return { kind: 'proceed' };
    const table = new FeaturesTable(executor);
    const others = (await table.releases()).filter(({ member }) => member !== name);
    return checkFeatures(this.versions, await table.schemas(), others);
  }

  /** Repeats the comparison in the transaction of the migrations. @throws FeatureRolledBackError */
  async requireUnblocked(executor: SqlExecutor, name: string): Promise<void> {
    if ((await this.check(executor, name)).kind === 'wait') throw new FeatureRolledBackError();
  }

  /** Whether the database lacks a migration of one of this member's features. */
  async hasPending(executor: SqlExecutor): Promise<boolean> {
    if (this.versions.size === 0) return false;
    return pendingFeatures(this.versions, await new FeaturesTable(executor).schemas()).length > 0;
  }

  /** Stores the features of the member that has bootstrapped the cluster, which has nothing to compare them with. */
  announceFirstMember(): Promise<void> {
    return this.transaction((executor) =>
      new FeaturesTable(executor).announce(BOOTSTRAP_MEMBER_ID, this.versions),
    );
  }

  /** @throws MicroclusterError if a joining member would have to wait for the others, which would block its join */
  requireJoinable(name: string, signal: AbortSignal): Promise<void> {
    return this.transaction(async (executor) => {
      const check = await this.check(executor, name);
      if (check.kind !== 'wait') return;
      const message = `The joining member has a newer version of a feature than ${check.blockedBy.join(', ')}`;
      throw specificError('RELEASE_DIFFERS', message);
    }, signal);
  }

  /** Every member that took part in a recovery does this, because any of them may be the first to start. */
  async advanceEpochAfterRecovery(stateDir: string): Promise<void> {
    const recovery = await readRecoveryDigest(stateDir);
    if (recovery === undefined) return;
    await this.transaction((executor) =>
      new DatabaseEpoch(executor).advanceForRecovery(recovery, currentDate()),
    );
  }

  /** Does nothing in an application without features. */
  private async transaction(
    work: (executor: SqlExecutor) => Promise<void>,
    signal?: AbortSignal,
  ): Promise<void> {
    if (this.versions.size === 0) return;
    const options = { ...this.retryOptions, ...(signal && { signal }) };
    await this.dataSource.retryableTransaction((manager) => work(executorOf(manager)), options);
  }
}
