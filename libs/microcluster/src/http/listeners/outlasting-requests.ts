/** Requests for which the drain of a listener that stays open does not wait. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { responseHeadOf } from '../../compat/node/response-head.js';
import { isCorePath, requestTarget } from './request-target.js';

const EVENT_STREAM = /^content-type: *text\/event-stream/im;

const noted = new WeakSet<IncomingMessage>();

/** Says that a request is answered when the draining is over. */
export function noteOutlasting(request: IncomingMessage): void {
  noted.add(request);
}

/** Whether an answer comes only after the draining, or is a stream without an end of its own. */
export function outlastsDrain(response: ServerResponse): boolean {
  return noted.has(response.req) || isEventStream(response);
}

/**
 * Whether an answer is a stream of the application's that would go on for as long as its client likes. Those of the
 * Core API are told of a drain and end by themselves.
 */
export function isEndless(response: ServerResponse): boolean {
  const isOfCore = isCorePath(requestTarget(response.req).path);
  return !isOfCore && !response.writableEnded && isEventStream(response);
}

/** Whether a request opens a WebSocket that would, in the same way, go on for ever. */
export function isWebSocketOfApplication(request: IncomingMessage): boolean {
  const isWebSocket = request.headers.upgrade?.toLowerCase() === 'websocket';
  return isWebSocket && !isCorePath(requestTarget(request).path);
}

/** Nest writes the head of an `@Sse()` answer in one piece, of which Node keeps the text alone. */
function isEventStream(response: ServerResponse): boolean {
  return EVENT_STREAM.test(responseHeadOf(response) ?? '');
}
