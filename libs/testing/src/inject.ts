/** Sends a request without a socket, simulating a listener and a caller. */
import { X509Certificate } from 'node:crypto';
import type { INestApplication } from '@nestjs/common';
import {
  ClusterState,
  MANAGEMENT_LISTENER,
  MicroclusterAdapter,
  UNIX_LISTENER,
  type RequestPeer,
} from '@microcluster/nest';
import {
  injectAs,
  listenerNames,
  publicServerNames,
  type AssumedOrigin,
} from '@microcluster/nest/testing-seam';
import type { InjectOptions, LightMyRequestResponse } from 'fastify';

/**
 * The caller to simulate on a network listener.
 *
 * - `'trusted'`: any cluster member.
 * - `'untrusted'`: a client without a certificate.
 * - `{ name }`: the member with that name. A name that is not in the trust store is trusted for this request only.
 */
export type AssumedPeer = 'trusted' | 'untrusted' | { readonly name: string };

/** The options of Fastify's `inject()`, plus the listener and caller to simulate. */
export interface InjectRequest extends InjectOptions {
  /** `unix` (default), `core`, `pre-init`, `MANAGEMENT_LISTENER`, or the name of an additional server. */
  readonly listener?: string;
  /**
   * The caller to simulate. By default, a network listener sees a client without a certificate, which only `pre-init`
   * trusts. Do not set it for the control socket, where every caller is trusted.
   */
  readonly peer?: AssumedPeer;
  /**
   * Sends the request as a user with these scopes or presets. The name defaults to `test`. `listener` must be a public
   * server, for a route with `@RequireScope()`, or the management server, which is the default and needs no address.
   */
  readonly actor?: { readonly name?: string; readonly scopes: readonly string[] };
}

/**
 * A simulated member that is not in the trust store. Its address is from a range that is reserved for documentation.
 */
const SIMULATED_MEMBER = { address: '192.0.2.1:8443', fingerprint: '0'.repeat(64) };

/**
 * Handles a request as if that caller had sent it to that listener. The same routes exist, the same access checks run,
 * and guards and decorators see the same context.
 *
 * @example
 * const response = await inject(app, { listener: 'core', peer: 'untrusted', url: '/1.0/items' });
 * expect(response.statusCode).toBe(403);
 * @throws TypeError if the application has no such listener, or if `peer` or `actor` does not apply to it
 */
export async function inject(
  app: INestApplication,
  request: InjectRequest,
): Promise<LightMyRequestResponse> {
  const { actor, listener = actor ? MANAGEMENT_LISTENER : UNIX_LISTENER, peer, ...rest } = request;
  const adapter: unknown = app.getHttpAdapter();
  if (!(adapter instanceof MicroclusterAdapter)) {
    throw new TypeError(
      'inject() needs an application with a MicroclusterAdapter. Create it with Test.createTestingModule from ' +
        '@microcluster/testing',
    );
  }
  const known = listenerNames(app);
  if (!known.includes(listener)) {
    throw new TypeError(
      `The application has no listener "${listener}"; it has ${known.join(', ')}. Servers with coreApi are on "core"`,
    );
  }
  if (peer !== undefined && listener === UNIX_LISTENER) {
    throw new TypeError(
      'The control socket does not identify its callers. Set "listener" to a network listener, or omit "peer"',
    );
  }
  const isManagement = listener === MANAGEMENT_LISTENER;
  if (peer !== undefined && (isManagement || actor !== undefined)) {
    throw new TypeError(
      'The management server has no peers, and an actor is not a peer. Set either "actor" or "peer"',
    );
  }
  if (actor !== undefined && !isManagement && !publicServerNames(app).includes(listener)) {
    throw new TypeError(
      'Only the management server and public servers have actors. Set "listener" to one of them, or use "peer"',
    );
  }
  if (actor !== undefined) {
    const { name = 'test', scopes } = actor;
    return injectAs(adapter, { listener, actor: { name, kind: 'application', scopes } }, rest);
  }
  return injectAs(adapter, originOf(app, listener, peer), rest);
}

function originOf(
  app: INestApplication,
  listener: string,
  peer: AssumedPeer | undefined,
): AssumedOrigin {
  if (peer === undefined) return { listener };
  if (peer === 'untrusted') return { listener, caller: { trusted: false } };
  if (typeof peer === 'string' && peer !== 'trusted')
    throw new TypeError("peer must be 'trusted', 'untrusted' or { name }");
  const { trustedMembers } = app.get(ClusterState, { strict: false });
  const member =
    peer === 'trusted'
      ? trustedMembers[0]
      : trustedMembers.find((trusted) => trusted.name === peer.name);
  const caller: RequestPeer =
    member === undefined
      ? { ...SIMULATED_MEMBER, name: peer === 'trusted' ? 'trusted' : peer.name }
      : {
          name: member.name,
          address: member.address,
          fingerprint: fingerprintOf(member.certificate),
        };
  return { listener, caller: { trusted: true, peer: caller } };
}

/** Lowercase hex SHA-256 of the DER. */
function fingerprintOf(certificate: string): string {
  return new X509Certificate(certificate).fingerprint256.replaceAll(':', '').toLowerCase();
}
