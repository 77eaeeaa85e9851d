/** Injects requests that simulate a listener and a caller. */
import type { INestApplicationContext } from '@nestjs/common';
import type { InjectOptions, LightMyRequestResponse } from 'fastify';
import { injectRequest } from '../compat/fastify/inject-request.js';
import {
  CORE_LISTENER,
  MANAGEMENT_LISTENER,
  PRE_INIT_LISTENER,
  UNIX_LISTENER,
} from '../http/access/listener-names.js';
import type { Actor } from '../http/access/actor.js';
import { INJECTED, markRequest, type AssumedCaller } from '../http/listeners/listener-identity.js';
import type { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { DeclaredServers } from '../http/servers/declared-servers.js';

/** The listener and caller to simulate. */
export interface AssumedOrigin {
  /** The name of the listener. */
  readonly listener: string;
  /** Default: a caller without a certificate. */
  readonly caller?: AssumedCaller;
  /** On the management server or a public server, the actor to assume instead of checking a credential. */
  readonly actor?: Actor;
}

/** Handles `request` as if it had arrived from `origin`. */
export async function injectAs(
  adapter: MicroclusterAdapter,
  origin: AssumedOrigin,
  request: InjectOptions,
): Promise<LightMyRequestResponse> {
  const { listener, caller, actor } = origin;
  const isTls = listener !== UNIX_LISTENER;
  return injectRequest((incoming, response) => {
    const isPublic = adapter.isPublicServer(listener);
    markRequest(incoming, {
      ...INJECTED,
      name: listener,
      isTls,
      isPublic,
      ...(caller && { assumedCaller: caller }),
      ...(actor && { assumedActor: actor }),
    });
    adapter.dispatch(incoming, response);
  }, request);
}

/** The names of all listeners that the application can have, whether or not they are open. */
export function listenerNames(app: INestApplicationContext): string[] {
  const servers = app.get(DeclaredServers, { strict: false }).additional;
  return [
    UNIX_LISTENER,
    CORE_LISTENER,
    PRE_INIT_LISTENER,
    MANAGEMENT_LISTENER,
    ...servers.map((server) => server.name),
  ];
}

/** The names of the application's public servers. */
export function publicServerNames(app: INestApplicationContext): string[] {
  const servers = app.get(DeclaredServers, { strict: false }).additional;
  return servers.filter(({ isPublic }) => isPublic).map(({ name }) => name);
}
