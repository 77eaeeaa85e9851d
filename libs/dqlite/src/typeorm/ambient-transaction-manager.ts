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
  type SaveOptions,
  type SelectQueryBuilder,
  type TreeRepository,
} from 'typeorm';
import type { IsolationLevel } from 'typeorm/driver/types/IsolationLevel.js';
import { DqliteError } from '../errors/index.js';
import { whilePersisting } from './compat/hydrated-values.js';
import { disableLocalReads } from './compat/schema-query-runner.js';
import { asDqliteBuilder } from './compat/select-query-builder.js';
import { skipTransactionIfSingleStatement } from './compat/single-statement-save.js';
import { AmbientTreeRepository } from './compat/unawaited-operations.js';
import {
  TransactionalQueryRunner,
  type TransactionWork as Work,
} from './transactional-query-runner.js';

/**
 * Makes each write transaction ambient for its callback. Read transactions are not ambient, so writes can run
 * concurrently with them.
 */
export class AmbientTransactionManager extends EntityManager {
  override createQueryBuilder<Entity extends ObjectLiteral>(
    entityClass: EntityTarget<Entity>,
    alias: string,
    queryRunner?: QueryRunner,
  ): SelectQueryBuilder<Entity>;
  override createQueryBuilder(queryRunner?: QueryRunner): SelectQueryBuilder<ObjectLiteral>;
  /** Returns our query builder, even if a library has replaced the data source's `createQueryBuilder()`. */
  override createQueryBuilder(...args: readonly unknown[]): SelectQueryBuilder<ObjectLiteral> {
    return asDqliteBuilder(Reflect.apply(super.createQueryBuilder, this, args));
  }

  override getTreeRepository<Entity extends ObjectLiteral>(
    target: EntityTarget<Entity>,
  ): TreeRepository<Entity> {
    // TypeORM creates and caches the repository, and has no option for its class.
    return Object.setPrototypeOf(super.getTreeRepository(target), AmbientTreeRepository.prototype);
  }

  override save<E>(entities: E[], options?: SaveOptions): Promise<E[]>;
  override save<E>(entity: E, options?: SaveOptions): Promise<E>;
  override save<E, T extends DeepPartial<E>>(
    target: EntityTarget<E>,
    entities: T[],
    options: SaveOptions & { reload: false },
  ): Promise<T[]>;
  override save<E, T extends DeepPartial<E>>(
    target: EntityTarget<E>,
    entities: T[],
    options?: SaveOptions,
  ): Promise<(T & E)[]>;
  override save<E, T extends DeepPartial<E>>(
    target: EntityTarget<E>,
    entity: T,
    options: SaveOptions & { reload: false },
  ): Promise<T>;
  override save<E, T extends DeepPartial<E>>(
    target: EntityTarget<E>,
    entity: T,
    options?: SaveOptions,
  ): Promise<T & E>;
  /** Like TypeORM's `save()`, but skips the transaction if only one write is needed. */
  override save(...args: readonly unknown[]): Promise<unknown> {
    return Reflect.apply(super.save, this, skipTransactionIfSingleStatement(this.dataSource, args));
  }

  override transaction<T>(work: Work<T>): Promise<T>;
  override transaction<T>(isolation: IsolationLevel, work: Work<T>): Promise<T>;
  override async transaction<T>(first: IsolationLevel | Work<T>, second?: Work<T>): Promise<T> {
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
        return await runner.transaction(work, { isolation, isDedicated });
      }
      // The application has substituted its own runner, as tests often do.
      const plain = new EntityManager(this.dataSource, runner);
      return await (isolation ? plain.transaction(isolation, work) : plain.transaction(work));
    } finally {
      if (isDedicated) await runner.release();
    }
  }
}

// These methods are wrapped in place, because an override would have to repeat TypeORM's many overloads.
for (const name of ['save', 'remove', 'softRemove', 'recover'] as const) {
  const method = AmbientTransactionManager.prototype[name];
  Object.defineProperty(AmbientTransactionManager.prototype, name, {
    configurable: true,
    writable: true,
    value(this: AmbientTransactionManager, ...args: readonly unknown[]): unknown {
      const persist = (): Promise<unknown> =>
        sharingCommit(this, (manager) => {
          disableLocalReads(manager.queryRunner);
          return Reflect.apply(method, manager, args);
        });
      return participating(this.queryRunner, () =>
        name === 'remove' ? persist() : whilePersisting(this.dataSource, persist),
      );
    },
  });
}

/** Lets the transaction of `persist` share its commit. For that, it creates the query runner that TypeORM would create. */
async function sharingCommit<T>(
  manager: EntityManager,
  persist: (manager: EntityManager) => Promise<T>,
): Promise<T> {
  if (manager.queryRunner) return persist(manager);
  const queryRunner = manager.dataSource.createQueryRunner();
  const run = (): Promise<T> =>
    persist(Object.create(manager, { queryRunner: { value: queryRunner } }));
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
