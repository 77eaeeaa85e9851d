/**
 * `save(entity, { data })` replaces `queryRunner.data` until it ends. A transaction has one `data`, so each such call
 * replaces it only in its own asynchronous scope. Otherwise concurrent calls would see and restore each other's.
 */
import type { QueryRunner } from 'typeorm';
import { AsyncScopes } from '../async-scopes.js';
import { TransactionalQueryRunner } from '../transactions/transactional-query-runner.js';

interface DataHolder {
  storedData?: unknown;
}

const calls = new AsyncScopes<DataHolder & { readonly host: object }>();

function holderOf(runner: DataHolder): DataHolder {
  return calls.find(({ host }, hasEnded) => !hasEnded && host === runner) ?? runner;
}

Object.defineProperty(TransactionalQueryRunner.prototype, 'data', {
  get(this: DataHolder): unknown {
    return holderOf(this).storedData;
  },
  set(this: DataHolder, data: unknown): void {
    holderOf(this).storedData = data;
  },
});

/** @param args of `save()` or a similar method, which end with its options */
export function withSaveData<T>(
  runner: QueryRunner | undefined,
  args: readonly unknown[],
  save: () => T,
): T {
  if (!(runner instanceof TransactionalQueryRunner) || !Object(args.at(-1)).data) return save();
  const host = runner.currentLevel()?.root.owner.runner ?? runner;
  return calls.run({ host, storedData: runner.data }, save);
}
