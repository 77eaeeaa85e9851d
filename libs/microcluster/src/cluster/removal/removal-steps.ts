/** The steps of a removal on the leader, each of which tolerates that its work is done already (protocol.md, "Removal"). */
import { currentDate } from '@microcluster/dqlite/timers';
import { errorMessage } from '../../errors/causes.js';
import { isClientError } from '../../errors/client-error.js';
import { failedWith } from '../../errors/failed-with.js';
import type { SkippedStep } from '../../protocol/schemas.js';
import { publicKeyIdOf } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { Failpoint } from '../member/failpoints.js';
import { StepRun, type Step, type StepRunDeps } from '../member/steps.js';
import type { Tables } from '../records/cluster-records.js';
import type { RemovalTarget } from './decide-removal.js';
import type { RemovalEffects } from './removal-effects.js';

/** What the removal of another member works on. */
export interface RemovalDeps extends StepRunDeps {
  readonly effects: RemovalEffects;
  /** Transactions on the framework's tables. */
  readonly records: { write<T>(work: (tables: Tables) => Promise<T>): Promise<T> };
  /** Of the leader: all members know the key of the cluster. */
  readonly identity: Pick<MemberIdentity, 'cluster' | 'hasCluster'>;
}

/** One that there may be no need for, or that `force` may pass over. */
interface RemovalStep {
  readonly done: Failpoint;
  /** What an operator reads when it was skipped. */
  readonly name: string;
  /** Resolves with the reason when there was nothing to do, or nobody to do it with. */
  readonly run: () => Promise<string | undefined>;
}

/**
 * Removes `target`, which is not this member. Repeated after any interruption, by whoever leads then, it
 * completes: the record of the removal is written in the transaction that deletes the member's row, and
 * closed after the last step.
 *
 * @param force goes on when a step fails
 * @returns the steps that were skipped or, with `force`, failed
 * @throws MicroclusterError naming the step that failed; the steps before it stay done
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
        // The row decides who is a member: without that step, the removal would only look done.
        if (!force || name === 'row') throw error;
        skipped.push({ step: name, reason: errorMessage(error) });
      }
    },
  }));
  await new StepRun(deps).run(steps);
  return skipped;
}

function removalSteps(
  { effects, records, identity }: RemovalDeps,
  target: RemovalTarget,
  force: boolean,
  signal: AbortSignal,
): readonly RemovalStep[] {
  const { name, nodeId, isRepeated } = target;
  const clusterKey = identity.hasCluster ? publicKeyIdOf(identity.cluster.certificate) : undefined;
  let isAway = false;
  let hasForgotten = false;
  return [
    {
      done: 'removal:reach',
      name: 'reach',
      async run() {
        // Otherwise the first step that needs the member says that it cannot be reached.
        if (!force && !isRepeated) return undefined;
        try {
          await effects.reach(target, signal);
          return undefined;
        } catch (error) {
          isAway = true;
          return errorMessage(error);
        }
      },
    },
    {
      done: 'removal:pre-remove-hook',
      name: 'pre-remove hook',
      async run() {
        if (isRepeated) return 'it ran before the interruption';
        if (isAway) return 'the member cannot be reached';
        await effects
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
      run: () => records.write((tables) => deleteRow(tables, target, clusterKey)),
    },
    {
      done: 'removal:dqlite',
      name: 'dqlite',
      async run() {
        if (nodeId === undefined) return 'it is not in dqlite';
        await effects
          .removeNode(nodeId, signal)
          .catch(failedWith(`Failed to remove cluster member "${name}" from dqlite`));
        return undefined;
      },
    },
    {
      done: 'removal:truststore',
      name: 'truststore',
      async run() {
        // Whether it was still trusted tells nothing: since its row is gone, any heartbeat ends that as well.
        await effects.distrust(name);
        return undefined;
      },
    },
    {
      done: 'removal:reset',
      name: 'reset',
      async run() {
        if (isAway) return 'the member cannot be reached; it notices at its next start';
        try {
          const nobody = await effects.reset(target, force, signal);
          hasForgotten = nobody === undefined;
          return nobody;
        } catch (error) {
          if (isRepeated) return errorMessage(error);
          return failedWith(`Failed to reset cluster member "${name}"`)(error);
        }
      },
    },
    {
      done: 'removal:post-remove-hook',
      name: 'post-remove hook',
      async run() {
        const missed = await effects.runPostRemove(name, force, signal);
        return missed.length === 0 ? undefined : `not reached: ${missed.join(', ')}`;
      },
    },
    {
      done: 'removal:record',
      name: 'record',
      async run() {
        await records.write(async ({ removals, exposedKeys }) => {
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
 * The token of one that is removed by others stays spent: whoever holds it was sent the cluster's key, and would be
 * let in again. Only a joiner that takes back its join gets it back; that is also the one which will have the key again.
 */
async function deleteRow(
  { members, tokens, removals, exposedKeys }: Tables,
  { name, address, nodeId, isWithdrawal = false }: RemovalTarget,
  clusterKey: string | undefined,
): Promise<string | undefined> {
  const row = await members.byName(name);
  await members.remove(name);
  await removals.begin({ name, address, nodeId });
  // A member that leaves asks for its removal itself, too, but its join was complete.
  const isUndone =
    isWithdrawal && row !== undefined && (await tokens.release(row.certificate, currentDate()));
  if (row !== undefined) await tokens.confirm(row.certificate);
  if (clusterKey !== undefined && !isUndone) {
    await exposedKeys.add({ key: clusterKey, how: 'removed', member: name });
  }
  return row === undefined ? 'it is not in the member table' : undefined;
}
