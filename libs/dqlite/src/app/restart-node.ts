/** Restarts this node with new settings, with as little disruption to clients as possible. */
import { DqliteError } from '../errors/index.js';
import type { NodeChange } from '../node-host.js';
import type { MemberContext } from './member-context.js';
import { resolveOptions } from './options.js';
import { stepDown } from './transfer.js';

/** @throws DqliteError if the node cannot be restarted with these settings. It then keeps the previous ones. */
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
  const resumeClients = isLeading ? await context.holdClients(signal) : undefined;
  try {
    await host.restart('failureDomain' in change ? { ...change, failureDomain } : change, signal);
  } finally {
    await resumeClients?.();
  }
}
