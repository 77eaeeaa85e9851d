/** Starts, restarts and replaces the native node of a member. */
import { DqliteError, isDqliteError } from '../errors/index.js';
import type { NodeChange } from '../node-host.js';
import type { NodeDirectory, StartPlan } from './files/index.js';
import { holdClients } from './hold-clients.js';
import type { MemberContext } from './member-context.js';
import { resolveOptions, type ResolvedOptions } from './options.js';
import { stepDown } from './transfer.js';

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

/**
 * Restarts the node with new settings, with as little disruption to clients as possible.
 *
 * @throws DqliteError if the node cannot be restarted with these settings. It then keeps the previous ones.
 */
export async function restartNode(
  context: MemberContext,
  change: NodeChange,
  signal: AbortSignal,
): Promise<void> {
  const { host } = context.options;
  // Reject invalid settings before anything is disrupted.
  const { failureDomain } = resolveOptions({ ...context.options, ...change });
  if (host.restart === undefined) {
    throw new DqliteError('MISUSE', { what: 'The node', reason: 'its host cannot restart it' });
  }
  const isLeading = await stepDown(context, signal);
  // Hold the clients only on the leader. If another member leads, it serves them during the restart.
  const resumeClients = isLeading ? await holdClients(context.clients, signal) : undefined;
  try {
    await host.restart('failureDomain' in change ? { ...change, failureDomain } : change, signal);
  } finally {
    await resumeClients?.();
  }
}

/** Replaces the node of an open app with one that has another ID. The app's clients keep using the leader. */
export class NodeReplacement {
  /** @param pauseRounds keeps the app from reading and changing roles until the returned function is called */
  constructor(
    private readonly context: MemberContext,
    readonly pauseRounds: () => Promise<() => void>,
  ) {}

  /**
   * Stops the node, and starts the one that `switchFiles` leaves in the directory. If this rejects, the node stays
   * stopped. Close the app only after this has settled.
   *
   * @param settings returns the settings that can have changed since the app was opened
   */
  async run(
    switchFiles: () => Promise<void>,
    settings: () => Pick<ResolvedOptions, 'transport' | 'failureDomain'>,
    signal: AbortSignal,
  ): Promise<void> {
    const { context } = this;
    signal.throwIfAborted();
    // A round would find the old node missing from the cluster, and conclude that this member was removed.
    const resume = await this.pauseRounds();
    await context.options.host.stop();
    await switchFiles();
    const plan = await context.directory.prepareStart(context.address, []);
    context.id = plan.id;
    await startNode({ ...context.options, ...settings() }, context.directory, plan, signal);
    resume();
  }
}
