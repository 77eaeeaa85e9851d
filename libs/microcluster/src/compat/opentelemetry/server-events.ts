/**
 * Decides which requests OpenTelemetry sees. Its HTTP instrumentation replaces `emit()` in the prototype of `http.Server`,
 * and traces and counts each `request` event. No startup check is possible, so `test/services/traces.e2e-spec.ts` verifies it.
 */
import { EventEmitter } from 'node:events';
import { Server, type IncomingMessage, type ServerResponse } from 'node:http';
import { propagation } from '@opentelemetry/api';

/** Passes on a request that another server has received, without a second span. */
export function emitRequest(
  server: Server,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  EventEmitter.prototype.emit.call(server, 'request', request, response);
}

/** Hides the server's routine requests from the instrumentation, unless they continue a trace. */
export function skipTracing(
  server: Server,
  isRoutine: (request: IncomingMessage) => boolean,
): void {
  const isSkipped = (request: IncomingMessage): boolean =>
    isRoutine(request) &&
    !propagation.fields().some((name) => name.toLowerCase() in request.headers);
  server.emit = (event: string, ...args: unknown[]): boolean => {
    const skips = event === 'request' && isSkipped(args[0] as IncomingMessage);
    return Reflect.apply((skips ? EventEmitter : Server).prototype.emit, server, [event, ...args]);
  };
}
