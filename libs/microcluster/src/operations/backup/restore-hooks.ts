/** Runs the features' option `beforeRestore`. */
import { inCopiedContext } from '@microcluster/dqlite/internal/root-context';
import type { Feature } from '../../settings/features.js';
import type { SqlExecutor } from '../../settings/schema-update.js';

/** @returns the function to call once the data has been replaced */
export async function beforeRestore(
  features: readonly Feature[],
  executor: SqlExecutor,
): Promise<() => Promise<void>> {
  const afterward: (() => Promise<void>)[] = [];
  for (const { beforeRestore: hook } of features) {
    if (hook) afterward.unshift(await inCopiedContext(() => hook(executor)));
  }
  return async () => {
    for (const hook of afterward) await inCopiedContext(hook);
  };
}
