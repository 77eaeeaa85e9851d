/** The limits on a request to the management server, which change once its client has been authorized. */
import type { IncomingMessage } from 'node:http';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import type { ListenerLimits } from './listener-limits.js';

/**
 * Replaces Node's request timeout, which would also end a long upload. An unauthorized client has as long for its body
 * as it had for the headers. An authorized client is disconnected only if its upload stops making progress.
 */
export class BodyDeadlines {
  private readonly authorized = new WeakSet<IncomingMessage>();

  constructor(private readonly limits: ListenerLimits) {}

  watch(request: IncomingMessage): void {
    const { socket } = request;
    let bytesRead = -1;
    const check = (): void => {
      if (request.complete || socket.destroyed) return;
      if (!this.authorized.has(request) || socket.bytesRead === bytesRead) {
        socket.destroy();
        return;
      }
      ({ bytesRead } = socket);
      timer = setTimeout(check, this.limits.requestTimeoutMs).unref();
    };
    let timer = setTimeout(check, this.limits.headersTimeoutMs).unref();
    request.once('close', () => clearTimeout(timer));
  }

  authorize(request: IncomingMessage): void {
    this.authorized.add(request);
  }
}
