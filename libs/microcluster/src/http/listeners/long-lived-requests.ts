/** Identifies long-lived requests, which a drain must not wait for. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { responseHeadOf } from '../../compat/node/response-head.js';
import { isCorePath, requestTarget } from './request-target.js';

const EVENT_STREAM = /^content-type: *text\/event-stream/im;

const exempt = new WeakSet<IncomingMessage>();

/** Marks a request whose response is sent only after the drain has finished. */
export function exemptFromDrain(request: IncomingMessage): void {
  exempt.add(request);
}

/** Whether a response is exempt from draining or is an event stream. */
export function outlastsDrain(response: ServerResponse): boolean {
  return exempt.has(response.req) || isEventStream(response);
}

/**
 * Whether a response is one of the application's event streams, which stay open as long as the client wants. The Core
 * API's streams watch the drain signal and end themselves.
 */
export function isApplicationEventStream(response: ServerResponse): boolean {
  const isCore = isCorePath(requestTarget(response.req).path);
  return !isCore && !response.writableEnded && isEventStream(response);
}

/** Whether a request opens one of the application's WebSockets, which also stay open indefinitely. */
export function isApplicationWebSocket(request: IncomingMessage): boolean {
  const isWebSocket = request.headers.upgrade?.toLowerCase() === 'websocket';
  return isWebSocket && !isCorePath(requestTarget(request).path);
}

/**
 * Nest passes the headers of an `@Sse()` response directly to `writeHead()`, so only their serialized form is
 * available.
 */
function isEventStream(response: ServerResponse): boolean {
  return EVENT_STREAM.test(responseHeadOf(response) ?? '');
}
