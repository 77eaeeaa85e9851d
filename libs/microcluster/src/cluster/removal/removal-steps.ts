/** The steps of a removal on the leader. Each is idempotent (protocol.md, "Removal"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { errorMessage } from '../../errors/causes.js';
import { isClientError } from '../../errors/client-error.js';
import { failedWith } from '../../errors/failed-with.js';
import type { SkippedStep } from '../../protocol/schemas.js';
import { publicKeyIdOf } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { hookSignal, hookTimeoutError } from '../hooks/hook-timeout.js';
import type { Failpoint } from '../member/failpoints.js';
import { StepRun, type Step, type StepRunDeps } from '../member/steps.js';
import type { Tables } from '../records/core-tables.js';
import type { RemovalTarget } from './decide-removal.js';
import type { RemovalEffects, RemovalOptions } from './removal-calls.js';

export interface RemovalDeps extends StepRunDeps {
  readonly calls: RemovalEffects;
  /** Transactions on the framework's tables. */
  readonly coreTables: { write<T>(work: (tables: Tables) => Promise<T>): Promise<T> };
  /** The leader's identity. It has the cluster key, which the removed member also knew. */
  readonly identity: Pick<MemberIdentity, 'cluster' | 'hasCluster'>;
  /** It has the keys of the servers, which all members share too. */
  readonly state: Pick<StateDirectory, 'serverKeyIds'>;
}

/** A step that may be unnecessary, or whose failure `force` may ignore. */
interface RemovalStep {
  readonly done: Failpoint;
  /** The name that the operator sees if the step is skipped. */
  readonly name: string;
  /** Resolves with a reason if the step was skipped, because there was nothing to do or the member was unreachable. */
  readonly run: () => Promise<string | undefined>;
  /** Whether a failure ends even a forced removal. Default: never. */
  readonly isFatal?: () => boolean;
}

/**
 * Removes a member other than this one: call {@link prepare}, {@link remove} and {@link finish} in turn. Only
 * {@link remove} needs the membership queue. The other two wait for the application's hooks, which can take minutes.
 *
 * After any interruption, a retry on any leader completes the removal. Its record is written in the transaction that
 * deletes the member's row, and is closed after the last step.
 *
 * Each method throws a `MicroclusterError` that names the failed step. Earlier steps are not rolled back.
 */
export class RemovalSteps {
  /** The steps that were skipped or, with `force`, failed. */
  readonly skipped: SkippedStep[] = [];
  /** The keys that are no longer exposed if the member confirms its reset. */
  private deletableKeys: readonly string[] = [];
  private isOffline = false;
  private hasForgotten = false;

  constructor(
    private readonly deps: RemovalDeps,
    private readonly options: RemovalOptions,
  ) {}

  /**
   * Runs the member's `preRemove` hook. It changes no membership record.
   *
   * @param hasHookRun whether the previous leader has run it for the same request
   */
  prepare(target: RemovalTarget, hasHookRun = false): Promise<void> {
    const { calls } = this.deps;
    const { force, signal, caller, hookLimit } = this.options;
    const { name, isRetry } = target;
    return this.run([
      {
        done: 'removal:reach',
        name: 'reach',
        run: async () => {
          // Otherwise the first step that needs the member reports that it is unreachable.
          if (!force && !isRetry) return undefined;
          try {
            await calls.reach(target, signal);
            return undefined;
          } catch (error) {
            this.isOffline = true;
            return errorMessage(error);
          }
        },
      },
      {
        done: 'removal:pre-remove-hook',
        name: 'pre-remove hook',
        isFatal: () => caller?.aborted === true,
        run: async () => {
          if (hasHookRun) return undefined;
          if (isRetry) return 'it ran before the interruption';
          if (this.isOffline) return 'the member cannot be reached';
          const limit = hookLimit();
          const bounded = anySignal(signal, caller, hookSignal(limit));
          try {
            await calls.runPreRemove(target, force, bounded);
            return undefined;
          } catch (error) {
            for (const cancellation of [signal, caller]) cancellation?.throwIfAborted();
            return failedWith(`Failed to execute pre-remove hook on cluster member "${name}"`, () =>
              isClientError(error, 'UNREACHABLE', 'UNTRUSTED')
                ? 'REMOVAL_TARGET_UNREACHABLE'
                : undefined,
            )(bounded.aborted ? hookTimeoutError('preRemove', limit) : error);
          }
        },
      },
    ]);
  }

  /** Deletes the member from the three membership records, and resets it. */
  remove(target: RemovalTarget): Promise<void> {
    const { calls, coreTables } = this.deps;
    const { force, signal } = this.options;
    const { name, nodeId, isRetry } = target;
    return this.run([
      {
        done: 'removal:row',
        name: 'row',
        // The row defines membership. Without this step, the removal would only appear to succeed.
        isFatal: () => true,
        run: async () => {
          const keys = await this.sharedKeys();
          return coreTables.write(async (tables) => {
            const { hadRow, isUndone } = await deleteRow(tables, target);
            this.deletableKeys = isUndone ? [] : await recordKeys(tables, target, keys, hadRow);
            return hadRow ? undefined : 'it is not in the member table';
          });
        },
      },
      {
        done: 'removal:dqlite',
        name: 'dqlite',
        async run() {
          if (nodeId === undefined) return 'it is not in dqlite';
          await calls
            .removeNode(nodeId, signal)
            .catch(failedWith(`Failed to remove cluster member "${name}" from dqlite`));
          return undefined;
        },
      },
      {
        done: 'removal:truststore',
        name: 'truststore',
        async run() {
          // Never reported as skipped: once the row is deleted, any heartbeat may remove the member from the trust store
          // first.
          await calls.distrust(name);
          return undefined;
        },
      },
      {
        done: 'removal:reset',
        name: 'reset',
        run: async () => {
          if (this.isOffline) return 'the member cannot be reached; it notices at its next start';
          try {
            const reason = await calls.reset(target, force, signal);
            this.hasForgotten = reason === undefined;
            return reason;
          } catch (error) {
            if (isRetry) return errorMessage(error);
            return failedWith(`Failed to reset cluster member "${name}"`)(error);
          }
        },
      },
    ]);
  }

  /** Runs the `postRemove` hooks, and closes the record of the removal. */
  finish({ name }: RemovalTarget): Promise<void> {
    const { calls, coreTables } = this.deps;
    const deleted = this.hasForgotten ? this.deletableKeys : [];
    return this.run([
      {
        done: 'removal:post-remove-hook',
        name: 'post-remove hook',
        run: async () => {
          const missed = await calls.runPostRemove(name, this.options);
          return missed.length === 0 ? undefined : `not reached: ${missed.join(', ')}`;
        },
      },
      {
        done: 'removal:record',
        name: 'record',
        async run() {
          await coreTables.write(async ({ removals, exposedKeys }) => {
            await removals.finish(name);
            for (const key of deleted) await exposedKeys.markDeleted(key, name);
          });
          return undefined;
        },
      },
    ]);
  }

  private async sharedKeys(): Promise<string[]> {
    const { identity, state } = this.deps;
    const cluster = identity.hasCluster ? publicKeyIdOf(identity.cluster.certificate) : undefined;
    const servers = await state.serverKeyIds();
    return [...new Set(cluster === undefined ? servers : [cluster, ...servers])];
  }

  private run(steps: readonly RemovalStep[]): Promise<void> {
    const { skipped, options } = this;
    const recorded = steps.map(({ done, name, run, isFatal }): Step => ({
      done,
      async run() {
        try {
          const reason = await run();
          if (reason !== undefined) skipped.push({ step: name, reason });
        } catch (error) {
          if (!options.force || isFatal?.() === true) throw error;
          skipped.push({ step: name, reason: errorMessage(error) });
        }
      },
    }));
    return new StepRun(this.deps).run(recorded);
  }
}

/**
 * If another member removes the target, its token stays spent. The token's holder has received the cluster key and must
 * not be admitted again. Only a joiner that withdraws gets its token back. Its knowledge of the key is not recorded as
 * an exposure, because it will receive the key again.
 */
async function deleteRow(
  { members, tokens, removals }: Tables,
  { name, address, nodeId, isWithdrawal = false }: RemovalTarget,
): Promise<{ hadRow: boolean; isUndone: boolean }> {
  const row = await members.byName(name);
  await members.remove(name);
  await removals.begin({ name, address, nodeId });
  // A member that leaves also requests its own removal, but its join was complete.
  const isUndone = isWithdrawal && row !== undefined && (await tokens.release(row.certificate));
  if (row !== undefined) await tokens.confirm(row.certificate);
  return { hadRow: row !== undefined, isUndone };
}

/** Records that the member has held the keys. Returns those that no earlier machine of that name has kept. */
async function recordKeys(
  { exposedKeys }: Tables,
  { name, isRetry }: RemovalTarget,
  keys: readonly string[],
  hadRow: boolean,
): Promise<string[]> {
  const recorded = (await exposedKeys.list())
    .filter(({ member, how }) => member === name && how === 'removed')
    .map(({ key }) => key);
  // The first attempt has recorded the keys. The member never had one that was installed since.
  if (isRetry && !hadRow) return keys.filter((key) => recorded.includes(key));
  for (const key of keys) await exposedKeys.add({ key, how: 'removed', member: name });
  return keys.filter((key) => !recorded.includes(key));
}
