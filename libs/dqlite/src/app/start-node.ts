import { isDqliteError } from '../errors/index.js';
import type { NodeDirectory, StartPlan } from './files/index.js';
import type { ResolvedOptions } from './options.js';

/** Starts the native node. A failed first start leaves no files behind. */
export async function startNode(
  options: ResolvedOptions,
  directory: NodeDirectory,
  plan: StartPlan,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { host, address, transport, failureDomain, networkLatencyMs, snapshot } = options;
  try {
    await host.start(
      {
        id: plan.id,
        address,
        directory: directory.path,
        transport,
        failureDomain,
        networkLatencyMs,
        reservedBytes: options.reservedBytes,
        ...(snapshot === undefined ? {} : { snapshot }),
      },
      signal,
    );
  } catch (error) {
    // Never touch the files of a node that holds the lock, and do not let a cleanup error hide the original one.
    if (plan.kind !== 'restart' && !isDqliteError(error, 'DIRECTORY_LOCKED')) {
      await directory.revokeStart().catch(() => undefined);
    }
    throw error;
  }
  try {
    await directory.confirmStart();
  } catch (error) {
    // The caller gets no app to close, so stop the node here.
    await host.stop().catch(() => undefined);
    throw error;
  }
}
