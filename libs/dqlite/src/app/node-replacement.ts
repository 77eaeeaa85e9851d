/** Replaces the node of an open app with one that has another ID. The app's clients keep using the leader. */
import type { MemberContext } from './member-context.js';
import type { ResolvedOptions } from './options.js';
import { startNode } from './start-node.js';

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
