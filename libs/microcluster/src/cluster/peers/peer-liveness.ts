/**
 * Detects that a member has died during a request whose timeout is too long to do that. TCP does not: it retransmits
 * for a quarter of an hour, and the kernel of a frozen daemon still acknowledges.
 */
import { addAbortListener } from 'node:events';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { performance, sleep } from '@microcluster/dqlite/internal/timers';
import { isClientError, MicroclusterClientError } from '../../errors/client-error.js';

/** How many probes a responsive member gets within the timeout. */
const PROBES_PER_TIMEOUT = 6;

/** Sends any request to the member at `address`. */
type Probe = (
  address: string,
  options: { readonly signal: AbortSignal; readonly timeoutMs: number },
) => Promise<unknown>;

/** The probes of one member, which all requests to it share. */
interface Watch {
  readonly ended: AbortController;
  requests: number;
}

export class PeerLiveness {
  private readonly watches = new Map<string, Watch>();

  /** @param timeoutMs how long a member may fail to respond, in milliseconds */
  constructor(
    private readonly timeoutMs: number,
    private readonly probe: Probe,
  ) {}

  /**
   * Probes the member at `address` until `done` aborts.
   *
   * @returns a signal that aborts with a `TIMEOUT` error once the member has not responded for the timeout
   */
  watch(address: string, done: AbortSignal): AbortSignal {
    const running = this.watches.get(address);
    const watch = running?.ended.signal.aborted === false ? running : this.start(address);
    watch.requests += 1;
    addAbortListener(done, () => {
      watch.requests -= 1;
      if (watch.requests > 0) return;
      watch.ended.abort();
      if (this.watches.get(address) === watch) this.watches.delete(address);
    });
    return watch.ended.signal;
  }

  private start(address: string): Watch {
    const ended = new AbortController();
    const watch = { ended, requests: 0 };
    this.watches.set(address, watch);
    // It rejects when the last request has ended.
    inRootContext(() => this.abortWhenSilent(address, ended)).catch(() => undefined);
    return watch;
  }

  private async abortWhenSilent(address: string, ended: AbortController): Promise<void> {
    const { signal } = ended;
    const intervalMs = this.timeoutMs / PROBES_PER_TIMEOUT;
    let deadline = performance.now() + this.timeoutMs;
    while (performance.now() < deadline) {
      await sleep(intervalMs, { signal });
      // The lower bound gives the member a chance if this process has been suspended in the meantime.
      const timeoutMs = Math.max(intervalMs, deadline - performance.now());
      const hasResponded = await this.probe(address, { signal, timeoutMs }).then(
        () => true,
        (error: unknown) => isClientError(error, 'REPLIED'),
      );
      if (hasResponded) deadline = performance.now() + this.timeoutMs;
    }
    const text = `${address} has not responded for ${this.timeoutMs} ms; check that its machine and its daemon are running`;
    ended.abort(MicroclusterClientError.local('TIMEOUT', text));
  }
}
