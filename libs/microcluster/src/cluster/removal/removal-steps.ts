/** The steps of a removal on the leader. Each is idempotent (protocol.md, "Removal"). */
import { errorMessage } from '../../errors/causes.js';
import { isClientError } from '../../errors/client-error.js';
import { failedWith } from '../../errors/failed-with.js';
import type { SkippedStep } from '../../protocol/schemas.js';
import { publicKeyIdOf } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { Failpoint } from '../member/failpoints.js';
import { StepRun, type Step, type StepRunDeps } from '../member/steps.js';
import type { Tables } from '../records/core-tables.js';
import type { RemovalTarget } from './decide-removal.js';
import type { RemovalEffects } from './removal-calls.js';

export interface RemovalDeps extends StepRunDeps {
  readonly calls: RemovalEffects;
  /** Transactions on the framework's tables. */
  readonly coreTables: { write<T>(work: (tables: Tables) => Promise<T>): Promise<T> };
  /** The leader's identity. It has the cluster key, which the removed member also knew. */
  readonly identity: Pick<MemberIdentity, 'cluster' | 'hasCluster'>;
}

/** A step that may be unnecessary, or whose failure `force` may ignore. */
interface RemovalStep {
  readonly done: Failpoint;
  /** The name that the operator sees if the step is skipped. */
  readonly name: string;
  /** Resolves with a reason if the step was skipped, because there was nothing to do or the member was unreachable. */
  readonly run: () => Promise<string | undefined>;
}

/**
 * Removes `target`, which is not this member. After any interruption, a retry on any leader completes the removal. Its
 * record is written in the transaction that deletes the member's row, and is closed after the last step.
 *
 * @param force continues after a failed step
 * @returns the steps that were skipped or, with `force`, failed
 * @throws MicroclusterError that names the failed step. Earlier steps are not rolled back.
 */
export async function removeOtherMember(
  deps: RemovalDeps,
  target: RemovalTarget,
  force: boolean,
  signal: AbortSignal,
): Promise<SkippedStep[]> {
  const skipped: SkippedStep[] = [];
  const steps = removalSteps(deps, target, force, signal).map(({ done, name, run }): Step => ({
    done,
    async run() {
      try {
        const reason = await run();
        if (reason !== undefined) skipped.push({ step: name, reason });
      } catch (error) {
        // Never skip the row, which defines membership. The removal would only appear to succeed.
        if (!force || name === 'row') throw error;
        skipped.push({ step: name, reason: errorMessage(error) });
      }
    },
  }));
  await new StepRun(deps).run(steps);
  return skipped;
}

function removalSteps(
  { calls, coreTables, identity }: RemovalDeps,
  target: RemovalTarget,
  force: boolean,
  signal: AbortSignal,
): readonly RemovalStep[] {
  const { name, nodeId, isRetry } = target;
  const clusterKey = identity.hasCluster ? publicKeyIdOf(identity.cluster.certificate) : undefined;
  let isOffline = false;
  let hasForgotten = false;
  return [
    {
      done: 'removal:reach',
      name: 'reach',
      async run() {
        // Otherwise the first step that needs the member reports that it is unreachable.
        if (!force && !isRetry) return undefined;
        try {
          await calls.reach(target, signal);
          return undefined;
        } catch (error) {
          isOffline = true;
          return errorMessage(error);
        }
      },
    },
    {
      done: 'removal:pre-remove-hook',
      name: 'pre-remove hook',
      async run() {
        if (isRetry) return 'it ran before the interruption';
        if (isOffline) return 'the member cannot be reached';
        await calls
          .runPreRemove(target, force, signal)
          .catch(
            failedWith(`Failed to execute pre-remove hook on cluster member "${name}"`, (error) =>
              isClientError(error, 'UNREACHABLE', 'UNTRUSTED')
                ? 'REMOVAL_TARGET_UNREACHABLE'
                : undefined,
            ),
          );
        return undefined;
      },
    },
    {
      done: 'removal:row',
      name: 'row',
      run: () => coreTables.write((tables) => deleteRow(tables, target, clusterKey)),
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
      async run() {
        if (isOffline) return 'the member cannot be reached; it notices at its next start';
        try {
          const reason = await calls.reset(target, force, signal);
          hasForgotten = reason === undefined;
          return reason;
        } catch (error) {
          if (isRetry) return errorMessage(error);
          return failedWith(`Failed to reset cluster member "${name}"`)(error);
        }
      },
    },
    {
      done: 'removal:post-remove-hook',
      name: 'post-remove hook',
      async run() {
        const missed = await calls.runPostRemove(name, force, signal);
        return missed.length === 0 ? undefined : `not reached: ${missed.join(', ')}`;
      },
    },
    {
      done: 'removal:record',
      name: 'record',
      async run() {
        await coreTables.write(async ({ removals, exposedKeys }) => {
          await removals.finish(name);
          if (clusterKey !== undefined && hasForgotten) {
            await exposedKeys.markDeleted(clusterKey, name);
          }
        });
        return undefined;
      },
    },
  ];
}

/**
 * If another member removes the target, its token stays spent. The token's holder has received the cluster key and must
 * not be admitted again. Only a joiner that withdraws gets its token back. Its knowledge of the key is not recorded as
 * an exposure, because it will receive the key again.
 */
async function deleteRow(
  { members, tokens, removals, exposedKeys }: Tables,
  { name, address, nodeId, isWithdrawal = false }: RemovalTarget,
  clusterKey: string | undefined,
): Promise<string | undefined> {
  const row = await members.byName(name);
  await members.remove(name);
  await removals.begin({ name, address, nodeId });
  // A member that leaves also requests its own removal, but its join was complete.
  const isUndone = isWithdrawal && row !== undefined && (await tokens.release(row.certificate));
  if (row !== undefined) await tokens.confirm(row.certificate);
  if (clusterKey !== undefined && !isUndone) {
    await exposedKeys.add({ key: clusterKey, how: 'removed', member: name });
  }
  return row === undefined ? 'it is not in the member table' : undefined;
}
