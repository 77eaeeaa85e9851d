/** The status of a node host, with change listeners. */
import type { NodeStatus } from '../node-host.js';

type StatusListener = (status: NodeStatus, reason?: Error) => void;

export class StatusReport {
  readonly #listeners = new Set<StatusListener>();
  #status: NodeStatus = 'stopped';

  get status(): NodeStatus {
    return this.#status;
  }

  /** Notifies the listeners if the status changes or there is a reason. */
  set(status: NodeStatus, reason?: Error): void {
    if (status === this.#status && reason === undefined) return;
    this.#status = status;
    for (const listener of this.#listeners) listener(status, reason);
  }

  /** @returns a function that unsubscribes */
  listen(listener: StatusListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
