/** The request context: the listener that received a request and the caller that sent it. */
import { IncomingMessage } from 'node:http';
import type { TrustedPeer } from './daemon-view.js';

/** A cluster member that has sent a request. */
export interface RequestPeer extends TrustedPeer {
  /** Lowercase hex SHA-256 of its certificate's DER. */
  readonly fingerprint: string;
}

/** The properties of a request that access checks, forwarding and fan-out depend on. */
export interface RequestContext {
  /** The name of the listener that received the request. */
  readonly listener: string;
  readonly trusted: boolean;
  /** A trusted peer marked the request as already fanned out (protocol.md, "Notifications"). */
  readonly isNotification: boolean;
  readonly peer?: RequestPeer;
  /** The PEM certificate that the caller presented, whether or not it is trusted. */
  readonly peerCertificate?: string;
}

/** The User-Agent that marks a request as a notification, which must not be fanned out again. */
export const NOTIFIER_USER_AGENT = 'lxd-cluster-notifier';

/**
 * A request that stores its own context. A `WeakMap` would cost a microsecond per request, and as much again in garbage
 * collection.
 */
export class RequestWithContext extends IncomingMessage {
  context: RequestContext | undefined;
}

/** The contexts of requests that no listener has parsed, such as injected ones. */
const contexts = new WeakMap<IncomingMessage, RequestContext>();

/** The context of a request that has no listener. It grants nothing. */
export const UNKNOWN_ORIGIN: RequestContext = {
  listener: '',
  trusted: false,
  isNotification: false,
};

/** Stores the context of a request. The dispatch calls it once per request. */
export function setRequestContext(request: IncomingMessage, context: RequestContext): void {
  if (request instanceof RequestWithContext) request.context = context;
  else contexts.set(request, context);
}

/**
 * Returns the context of a request.
 *
 * @param request Node's request, or a Fastify request
 * @returns an untrusted context if the request did not arrive on a listener
 */
export function requestContext(
  request: IncomingMessage | { readonly raw: IncomingMessage },
): RequestContext {
  const raw = 'raw' in request ? request.raw : request;
  const context = raw instanceof RequestWithContext ? raw.context : contexts.get(raw);
  return context ?? UNKNOWN_ORIGIN;
}
