/** Derives the context of a request from its connection and headers. */
import type { IncomingMessage } from 'node:http';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { Address } from '../../protocol/address.js';
import type { DaemonView, TrustedPeer } from '../access/daemon-view.js';
import { decideTrust, type TrustInput } from '../access/decide-trust.js';
import { CORE_LISTENER, PRE_INIT_LISTENER } from '../access/listener-names.js';
import { peerCertificateOf, type PeerCertificate } from '../access/peer-certificate.js';
import { NOTIFIER_USER_AGENT, type RequestContext } from '../access/request-context.js';
import type { ListenerIdentity } from '../listeners/listener-identity.js';
import type { RequestTarget } from '../listeners/request-target.js';

/** The context of a request that arrived on `listener` (protocol.md, "Trust"). */
export function establishContext(
  request: IncomingMessage,
  target: RequestTarget,
  listener: ListenerIdentity,
  view: DaemonView,
): RequestContext {
  const certificate = listener.isTls ? peerCertificateOf(request.socket) : undefined;
  const { trusted, peer } =
    listener.assumedCaller ?? decideTrust(new Caller(request, target, listener, view, certificate));
  const isNotification = trusted && request.headers['user-agent'] === NOTIFIER_USER_AGENT;
  if (peer === undefined && certificate === undefined && !isNotification) {
    return plainContext(listener, trusted);
  }
  return {
    listener: listener.name,
    trusted,
    isNotification,
    ...(peer !== undefined && { peer }),
    ...(certificate !== undefined && { peerCertificate: certificate.pem }),
  };
}

/** Computes the inputs of the trust decision lazily, because most callers need only a few of them. */
class Caller implements TrustInput {
  constructor(
    private readonly request: IncomingMessage,
    private readonly target: RequestTarget,
    private readonly identity: ListenerIdentity,
    private readonly view: DaemonView,
    readonly certificate: PeerCertificate | undefined,
  ) {}

  get listener(): string {
    return this.identity.name;
  }

  get host(): string | undefined {
    return this.target.authority ?? this.request.headers.host;
  }

  get ownAddresses(): readonly string[] {
    return [this.view.address(), ...additionalAddresses(this.request, this.identity)];
  }

  get now(): Date {
    return currentDate();
  }

  get preInitTrustsEverybody(): boolean {
    return this.view.preInitTrustsEverybody();
  }

  trustedMember(fingerprint: string): TrustedPeer | undefined {
    return this.view.trustedMember(fingerprint);
  }
}

/** The shared contexts of callers that present no certificate. */
class PlainContexts {
  readonly trusted: RequestContext;
  readonly untrusted: RequestContext;

  constructor(listener: string) {
    this.trusted = Object.freeze({ listener, trusted: true, isNotification: false });
    this.untrusted = Object.freeze({ listener, trusted: false, isNotification: false });
  }
}

const plainContexts = new WeakMap<ListenerIdentity, PlainContexts>();

/** The cached context of a caller without a certificate. Most callers have none, so only their listener is known. */
export function plainContext(listener: ListenerIdentity, trusted: boolean): RequestContext {
  let contexts = plainContexts.get(listener);
  if (contexts === undefined) {
    contexts = new PlainContexts(listener.name);
    plainContexts.set(listener, contexts);
  }
  return trusted ? contexts.trusted : contexts.untrusted;
}

/**
 * The addresses, besides the daemon's own, that are valid in the Host header. An additional server accepts its own
 * address or, if it listens on a wildcard address, the local address of the connection. The Core API listener accepts
 * no others.
 */
function additionalAddresses(request: IncomingMessage, listener: ListenerIdentity): string[] {
  if (listener.name === CORE_LISTENER || listener.name === PRE_INIT_LISTENER) return [];
  const address = Address.tryParse(listener.address);
  if (address === undefined) return [];
  if (!address.isWildcard) return [listener.address];
  const local = request.socket.localAddress?.replace(/^::ffff:/, '');
  if (local === undefined) return [];
  return [local.includes(':') ? `[${local}]:${address.port}` : `${local}:${address.port}`];
}
