/** Waits for a socket to connect. */
import type net from 'node:net';
import { addAbortHandler, removeAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { toError } from '../errors/causes.js';
import type { MicroclusterClientError } from '../errors/client-error.js';

/** Waits until `socket` is connected. Destroys it on failure or abort. */
export async function established(
  socket: net.Socket,
  event: 'connect' | 'secureConnect',
  signal: AbortSignal,
  describe: (cause: unknown) => MicroclusterClientError,
): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    const settle = (outcome: () => void) => {
      socket.off(event, onReady).off('error', onError).off('close', onClose);
      removeAbortHandler(signal, onAbort);
      outcome();
    };
    const fail = (reason: unknown) =>
      settle(() => {
        // Ignore later errors, which would otherwise become uncaught exceptions.
        socket.on('error', () => undefined);
        socket.destroy();
        reject(toError(reason));
      });
    const onReady = () => settle(resolve);
    const onError = (cause: Error) => fail(describe(cause));
    const onClose = () => fail(describe(new Error('the connection was closed')));
    const onAbort = () => fail(signal.reason);
    socket.once(event, onReady).once('error', onError).once('close', onClose);
    if (signal.aborted) onAbort();
    else addAbortHandler(signal, onAbort);
  });
}
