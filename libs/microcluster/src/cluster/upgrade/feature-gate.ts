/** The features' part of the upgrade protocol (protocol.md, "Features"). Each method runs in the caller's transaction. */
import { checkFeatures, pendingFeatures } from '../../database/schema/check-features.js';
import type { MemberRelease, VersionCheck } from '../../database/schema/check-versions.js';
import { FeaturesTable } from '../../database/tables/features-table.js';
import { specificError } from '../../errors/specific-error.js';
import type { FeatureVersions } from '../../settings/features.js';
import type { SqlExecutor } from '../../settings/schema-update.js';

/** A member has returned to an older version of a feature between the comparison and the migrations. */
export class FeatureRolledBackError extends Error {}

export class FeatureGate {
  constructor(readonly versions: FeatureVersions) {}

  /** Stores this member's features, and compares them with the database's and with the other members'. */
  async exchange(executor: SqlExecutor, self: MemberRelease): Promise<VersionCheck> {
    await new FeaturesTable(executor).announce(self.id, this.versions);
    return this.check(executor, self.name);
  }

  /** @throws MicroclusterError if a joining member would have to wait for the others, which would block its join */
  async requireJoinable(executor: SqlExecutor, name: string): Promise<void> {
    const check = await this.check(executor, name);
    if (check.kind !== 'wait') return;
    const message = `The joining member has a newer version of a feature than ${check.blockedBy.join(', ')}`;
    throw specificError('RELEASE_DIFFERS', message);
  }

  /** Compares the features without storing them. @param name this member's name */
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
}
