/** TypeORM writes the amount of `increment()` into the SQL, where a string no longer differs from a number. */
import { AmbientTransactionManager } from '../transactions/ambient-transaction-manager.js';
import { markAmount } from '../values/exact/increments.js';

type Arguments = Parameters<AmbientTransactionManager['increment']>;
type Result = ReturnType<AmbientTransactionManager['increment']>;

export class IncrementManager extends AmbientTransactionManager {
  override increment(...[entity, conditions, path, amount]: Arguments): Result {
    return super.increment(entity, conditions, path, markAmount(amount));
  }

  override decrement(...[entity, conditions, path, amount]: Arguments): Result {
    return super.decrement(entity, conditions, path, markAmount(amount));
  }
}
