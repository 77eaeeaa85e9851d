/**
 * The entity manager. Code that runs inside one of its transactions joins that transaction (see
 * `transaction-scope.ts`).
 */
import {
  type DeepPartial,
  EntityManager,
  type EntityTarget,
  type ObjectLiteral,
  type QueryRunner,
  QueryRunnerProviderAlreadyReleasedError,
  TreeRepository,
  type UpdateResult,
} from 'typeorm';
import type { IsolationLevel } from 'typeorm/driver/types/IsolationLevel.js';
import { DqliteError, errorAfterCommit } from '../../errors/index.js';
import { hasAutocommitted } from '../compat/autocommit.js';
import { FindingManager } from '../compat/finds/finding-manager.js';
import { whilePersisting } from '../compat/hydrated-values.js';
import { originalMethods, requireOriginal } from '../compat/original-methods.js';
import { baseOf } from '../compat/overrides.js';
import { withSaveData } from '../compat/save-data.js';
import { disableLocalReads } from '../compat/schema-query-runner.js';
import {
  needsTransaction,
  skipTransactionIfSingleStatement,
} from '../compat/single-statement-save.js';
import { AmbientTreeRepository } from '../compat/unawaited-operations.js';
import { consistencyOf, currentOptions, withSqlOptions } from '../query-options.js';
import { markAmount } from '../values/exact/increments.js';
import { runAsStep } from './late-writes.js';
import { afterQueuedWrites } from './optimistic/after-queued-writes.js';
import {
  TransactionalQueryRunner,
  type TransactionWork as Work,
} from './transactional-query-runner.js';

type Increment = Parameters<EntityManager['increment']>;

const requireOriginalManager = requireOriginal('an entity manager', EntityManager, ['transaction']);
const hasOriginal = {
  save: originalMethods([EntityManager], ['save']),
  remove: originalMethods([EntityManager], ['remove']),
  softRemove: originalMethods([EntityManager], ['softRemove']),
  recover: originalMethods([EntityManager], ['recover']),
};

/** Makes each transaction ambient for its callback. */
export class AmbientTransactionManager extends FindingManager {
  override getTreeRepository<Entity extends ObjectLiteral>(
    target: EntityTarget<Entity>,
  ): TreeRepository<Entity> {
    const repository = super.getTreeRepository(target);
    // Replace the prototype, because TypeORM creates and caches the repository, and has no option for its class.
    const isPlain = Object.getPrototypeOf(repository) === TreeRepository.prototype;
    return isPlain
      ? Object.setPrototypeOf(repository, AmbientTreeRepository.prototype)
      : repository;
  }

  /** Reads from the leader, because `save()` would write the values of a stale copy back. */
  override preload<Entity extends ObjectLiteral>(
    target: EntityTarget<Entity>,
    changes: DeepPartial<Entity>,
  ): Promise<Entity | undefined> {
    // TypeORM runs these queries on new query runners, whichever manager is called.
    return withoutLocalReads(this, () => super.preload(target, changes));
  }

  /** TypeORM writes the amount into the SQL, where a string no longer differs from a number. */
  override increment(...[entity, conditions, path, amount]: Increment): Promise<UpdateResult> {
    return super.increment(entity, conditions, path, markAmount(amount));
  }

  override decrement(...[entity, conditions, path, amount]: Increment): Promise<UpdateResult> {
    return super.decrement(entity, conditions, path, markAmount(amount));
  }

  // Callers see the overloads of `EntityManager`. `Promise<never>` satisfies all of them without repeating them.
  override save(...args: readonly unknown[]): Promise<never> {
    return persist(this, 'save', args);
  }

  override remove(...args: readonly unknown[]): Promise<never> {
    return persist(this, 'remove', args);
  }

  override softRemove(...args: readonly unknown[]): Promise<never> {
    return persist(this, 'softRemove', args);
  }

  override recover(...args: readonly unknown[]): Promise<never> {
    return persist(this, 'recover', args);
  }

  override transaction<T>(work: Work<T>): Promise<T>;
  override transaction<T>(isolation: IsolationLevel, work: Work<T>): Promise<T>;
  override async transaction<T>(first: IsolationLevel | Work<T>, second?: Work<T>): Promise<T> {
    requireOriginalManager(baseOf(this));
    const work = typeof first === 'function' ? first : second;
    if (work === undefined) {
      throw new DqliteError('MISUSE', {
        what: 'transaction()',
        reason: 'pass the callback to run in the transaction',
      });
    }
    if (this.queryRunner?.isReleased) throw new QueryRunnerProviderAlreadyReleasedError();
    const isolation = typeof first === 'function' ? undefined : first;
    const runner = this.queryRunner ?? this.dataSource.createQueryRunner();
    const isDedicated = runner !== this.queryRunner;
    try {
      if (runner instanceof TransactionalQueryRunner) {
        return await runAsStep(runner.driver, () =>
          runner.transaction(work, { isolation, isDedicated }),
        );
      }
      // The application has substituted its own runner, as tests often do.
      const plain = new EntityManager(this.dataSource, runner);
      return await (isolation ? plain.transaction(isolation, work) : plain.transaction(work));
    } finally {
      if (isDedicated) await runner.release();
    }
  }
}

/**
 * Calls TypeORM's method. Unlike TypeORM's, `save()` skips the transaction if only one write is needed, and several
 * writes get a savepoint inside a transaction, because the caller may catch their error and commit.
 */
function persist<T>(
  manager: EntityManager,
  method: keyof typeof hasOriginal,
  args: readonly unknown[],
): Promise<T> {
  const { dataSource, queryRunner } = manager;
  const implementation = Reflect.get(baseOf(manager), method);
  // The application's method gets the manager itself and the caller's arguments. TypeORM then creates its own runner.
  const isOriginal = hasOriginal[method](baseOf(manager));
  const run = (): Promise<T> =>
    sharingCommit(manager, (bound) =>
      afterQueuedWrites(dataSource.driver, bound.queryRunner, () => {
        disableLocalReads(bound.queryRunner);
        const call = (given: readonly unknown[]): Promise<T> =>
          withSaveData(bound.queryRunner, given, () =>
            isOriginal
              ? Reflect.apply(implementation, bound, given)
              : withoutLocalReads(manager, () => Reflect.apply(implementation, manager, given)),
          );
        const runner = bound.queryRunner;
        const isNested = runner instanceof TransactionalQueryRunner && runner.currentLevel();
        if (isNested && needsTransaction(dataSource, method, args))
          return runner.atomically(() => call(args));
        const actual =
          method === 'save' && isOriginal
            ? skipTransactionIfSingleStatement(runner?.manager ?? bound, args)
            : args;
        const saving = call(actual);
        // On the application's runner, the committed write could belong to a concurrent call.
        const own = actual === args || queryRunner ? undefined : bound.queryRunner;
        if (own === undefined) return saving;
        // Mark an error that follows the autocommit, because TypeORM's transaction would have been rolled back.
        return saving.catch((error: unknown) => {
          throw hasAutocommitted(own) ? errorAfterCommit('The write', error) : error;
        });
      }),
    );
  return participating(queryRunner, () =>
    runAsStep(
      dataSource.driver,
      method === 'remove' ? run : () => whilePersisting(dataSource, run),
    ),
  );
}

function withoutLocalReads<T>({ dataSource }: EntityManager, work: () => T): T {
  const { consistency } = { ...consistencyOf(dataSource.options), ...currentOptions() };
  return consistency === 'local' ? withSqlOptions({ consistency: 'linearizable' }, work) : work();
}

/** Lets the transaction of `work` share its commit. For that, it creates the query runner that TypeORM would create. */
async function sharingCommit<T>(
  manager: EntityManager,
  work: (manager: EntityManager) => Promise<T>,
): Promise<T> {
  if (manager.queryRunner) return work(manager);
  const queryRunner = manager.dataSource.createQueryRunner();
  const run = (): Promise<T> =>
    work(Object.create(manager, { queryRunner: { value: queryRunner } }));
  try {
    return await (queryRunner instanceof TransactionalQueryRunner
      ? queryRunner.sharing.during(run)
      : run());
  } finally {
    await queryRunner.release();
  }
}

/**
 * Makes the end of the runner's transaction wait for a multi-statement operation, even if the caller does not await it.
 */
function participating<T>(runner: QueryRunner | undefined, work: () => Promise<T>): Promise<T> {
  const level = runner instanceof TransactionalQueryRunner ? runner.currentLevel() : undefined;
  return level ? work().finally(level.participate()) : work();
}
