/** Limits the memory and file descriptors that clients other than members can use on a listener. */
import type { Socket } from 'node:net';
import { addAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';

/**
 * The connections of a network listener whose clients have not presented a member's certificate, including those that
 * are still in their handshake.
 *
 * At the limit, the connection that has gone longest without a request is closed. Rejecting the new connection instead
 * would let a few idle clients lock out all others. That includes members, which are untrusted until their handshake
 * completes.
 */
export class UntrustedConnections {
  private readonly leastRecentFirst = new Set<Socket>();
  private exemptCount = 0;

  /** @param limit the maximum number of connections, at least 1 */
  constructor(private readonly limit: number) {}

  get size(): number {
    return this.leastRecentFirst.size;
  }

  /** Tracks an accepted socket until it closes. At the limit, it destroys the least recently used socket first. */
  add(raw: Socket): void {
    this.track(raw);
    raw.once('close', () => {
      this.leastRecentFirst.delete(raw);
    });
  }

  /** Exempts a socket from the limit while it carries an authorized request. As many can be exempt as tracked. */
  exempt(raw: Socket, until: AbortSignal): void {
    if (this.exemptCount >= this.limit || !this.leastRecentFirst.delete(raw)) return;
    this.exemptCount += 1;
    addAbortHandler(until, () => {
      this.exemptCount -= 1;
      if (!raw.destroyed) this.track(raw);
    });
  }

  private track(raw: Socket): void {
    const [leastRecent] = this.leastRecentFirst;
    if (leastRecent !== undefined && this.size >= this.limit) {
      this.leastRecentFirst.delete(leastRecent);
      leastRecent.destroy();
    }
    this.leastRecentFirst.add(raw);
  }

  /** Records that a request has started on the socket. */
  touch(raw: Socket): void {
    if (this.leastRecentFirst.delete(raw)) this.leastRecentFirst.add(raw);
  }

  /** Stops tracking a socket whose client is a member, or that was passed to another process. */
  release(raw: Socket): void {
    this.leastRecentFirst.delete(raw);
  }
}
