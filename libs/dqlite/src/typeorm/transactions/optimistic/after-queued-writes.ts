/** Makes a direct write wait for the statements of `writes.add()`, which give its entities their rows and their ids. */
import type { Driver, QueryRunner } from 'typeorm';
import { ambientLevel } from '../transaction-scope.js';
import { TransactionalQueryRunner } from '../transactional-query-runner.js';

/** Calls `write` synchronously unless an optimistic transaction has added statements. @param runner that of the write */
export function afterQueuedWrites<T>(
  driver: Driver,
  runner: QueryRunner | undefined,
  write: () => Promise<T>,
): Promise<T> {
  const own = runner instanceof TransactionalQueryRunner ? runner.currentLevel() : undefined;
  const level = runner === undefined ? ambientLevel(driver) : own;
  const sending = level?.writes?.send();
  if (sending === undefined) return write();
  const result = sending.then(write, write);
  // The transaction sees the write once it has begun, even if the callback has not awaited it.
  level?.addPending(Promise.allSettled([sending]));
  return result;
}
