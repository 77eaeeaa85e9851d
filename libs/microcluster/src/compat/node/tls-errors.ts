/** Reports the errors of a server-side `TLSSocket` that no `tls.Server` owns. */
import { EventEmitter } from 'node:events';
import { TLSSocket } from 'node:tls';
import { requireApi } from '../require-api.js';

/** The name of both the private event and the method that emits it. */
const TLS_ERROR = '_tlsError';

/**
 * Calls `listener` if the handshake fails, or the record layer fails later. Such a socket reports some of these errors
 * only through a private event, and not through `error`.
 */
export function onTlsError(socket: TLSSocket, listener: () => void): void {
  socket.on(TLS_ERROR, listener);
  socket.on('error', listener);
}

/** @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if Node no longer emits the private event */
export function checkTlsErrors(): void {
  const report: unknown = Reflect.get(TLSSocket.prototype, TLS_ERROR);
  let isEmitted = false;
  const probe = new EventEmitter().on(TLS_ERROR, () => {
    isEmitted = true;
  });
  if (typeof report === 'function') Reflect.apply(report, probe, [new Error('probe')]);
  requireApi(isEmitted, 'Node.js', `the ${TLS_ERROR} event of TLSSocket`);
}
