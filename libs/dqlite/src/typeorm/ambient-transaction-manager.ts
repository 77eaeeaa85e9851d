/** The entity manager, whose transactions surround the code that runs in them (see `transaction-scope.ts`). */
import {
  type DeepPartial,
  EntityManager,
  type EntityTarget,
  type ObjectLiteral,
  type QueryRunner,
  QueryRunnerProviderAlreadyReleasedError,
  type SaveOptions,
  type SelectQueryBuilder,
} from 'typeorm';
import type { IsolationLevel } from 'typeorm/driver/types/IsolationLevel.js';
import { DqliteError } from '../errors/index.js';
import { whilePersisting } from './compat/hydrated-values.js';
import { knowing } from './compat/select-query-builder.js';
import { sparingTransaction } from './compat/single-statement-save.js';
import {
  TransactionalQueryRunner,
  type TransactionWork as Work,
} from './transactional-query-runner.js';

/** Runs the function of each transaction within it, but for those that only read: others may write beside them. */
export class SurroundingEntityManager extends EntityManager {
  override createQueryBuilder<Entity extends ObjectLiteral>(
    entityClass: EntityTarget<Entity>,
    alias: string,
    queryRunner?: QueryRunner,
  ): SelectQueryBuilder<Entity>;
  override createQueryBuilder(queryRunner?: QueryRunner): SelectQueryBuilder<ObjectLiteral>;
  /** Those of the data source, also where a library has replaced the method that makes them. */
  override createQueryBuilder(...given: readonly unknown[]): SelectQueryBuilder<ObjectLiteral> {
    return knowing(Reflect.apply(super.createQueryBuilder, this, given));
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
  /** As in TypeORM, but without a transaction around a single statement. */
  override save(...given: readonly unknown[]): Promise<unknown> {
    return Reflect.apply(super.save, this, sparingTransaction(this.dataSource, given));
  }

  override transaction<T>(work: Work<T>): Promise<T>;
  override transaction<T>(isolation: IsolationLevel, work: Work<T>): Promise<T>;
  override async transaction<T>(first: IsolationLevel | Work<T>, second?: Work<T>): Promise<T> {
    const work = typeof first === 'function' ? first : second;
    if (work === undefined) {
      throw new DqliteError('MISUSE', {
        what: 'transaction()',
        reason: 'it needs the function that is to run in it',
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
      // The application has substituted a runner of its own, as tests do.
      const plain = new EntityManager(this.dataSource, runner);
      return await (isolation ? plain.transaction(isolation, work) : plain.transaction(work));
    } finally {
      if (isDedicated) await runner.release();
    }
  }
}

// In place, since an override would repeat the many signatures that TypeORM gives each of them.
for (const name of ['save', 'remove', 'softRemove', 'recover'] as const) {
  const method = SurroundingEntityManager.prototype[name];
  Object.defineProperty(SurroundingEntityManager.prototype, name, {
    configurable: true,
    writable: true,
    value(this: SurroundingEntityManager, ...given: readonly unknown[]): unknown {
      const persist = (): Promise<unknown> => Reflect.apply(method, this, given);
      return participating(this.queryRunner, () =>
        name === 'remove' ? persist() : whilePersisting(this.dataSource, persist),
      );
    },
  });
}

/** Makes the end of the runner's transaction wait for an operation of several statements, even if it is not awaited. */
function participating<T>(runner: QueryRunner | undefined, work: () => Promise<T>): Promise<T> {
  const level = runner instanceof TransactionalQueryRunner ? runner.currentLevel() : undefined;
  return level ? work().finally(level.participate()) : work();
}
