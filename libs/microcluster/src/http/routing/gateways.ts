/** Maps listeners to the WebSocket gateways that are attached to the application's HTTP server. */
import type { IncomingMessage } from 'node:http';
import { isDeepStrictEqual } from 'node:util';
import type { Type } from '@nestjs/common';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CLOSED_RULE, type AccessRule } from '../access/access-rule.js';
import type { DaemonView } from '../access/daemon-view.js';
import { decideAccess } from '../access/decide-access.js';
import { requestContext } from '../access/request-context.js';
import type { ListenerIdentity } from '../listeners/listener-identity.js';
import { requestTarget } from '../listeners/request-target.js';
import { isServedBy } from './listener-constraint.js';
import { UNPLACED_RULE } from './route-access.js';

export interface GatewayRoute {
  readonly type: Type;
  /** The path that clients connect to. */
  readonly path: string;
  readonly rule: AccessRule;
  /** Whether it uses Socket.IO, which also handles ordinary requests and claims all paths below its own. */
  readonly isSocketIo: boolean;
  /** Socket.IO's option. If it is `false`, the gateway claims every path that begins with its own. */
  readonly addTrailingSlash: boolean;
}

/** All gateways. A WebSocket library sees every event of the server, and would otherwise respond on any listener. */
export class Gateways {
  private readonly all: GatewayRoute[] = [];
  /** If no gateway uses Socket.IO, ordinary requests need not be matched against the gateway paths. */
  private hasSocketIo = false;

  /** @throws MicroclusterError `GATEWAY_CONFLICT` if another gateway at this path has a different access rule */
  add(route: GatewayRoute): void {
    const path = trimmed(route.path);
    // Gateways at the same path share their connections, so a client of one can reach all of them.
    const other = this.all.find(
      (known) =>
        known.path === path && !isDeepStrictEqual(normalizedRule(known), normalizedRule(route)),
    );
    if (other !== undefined) {
      const names = { gateway: route.type.name, other: other.type.name };
      throw new MicroclusterError('GATEWAY_CONFLICT', { ...names, path });
    }
    this.all.push({ ...route, path });
    this.hasSocketIo ||= route.isSocketIo;
  }

  /** The access rule of a gateway. No listener serves one that has a dedicated port. */
  ruleOf(gateway: Type): AccessRule {
    return this.all.find(({ type }) => type === gateway)?.rule ?? CLOSED_RULE;
  }

  /** The gateway that serves this upgrade on this listener, if any. */
  find(request: IncomingMessage, listener: ListenerIdentity): GatewayRoute | undefined {
    const here = this.at(request);
    return here.every(({ rule }) => isServedBy(rule.listeners, listener)) ? here[0] : undefined;
  }

  /** The Socket.IO gateway that serves this ordinary request, such as a long poll, on this listener. */
  findSocketIo(request: IncomingMessage, listener: ListenerIdentity): GatewayRoute | undefined {
    const gateway = this.hasSocketIo ? this.find(request, listener) : undefined;
    return gateway?.isSocketIo === true ? gateway : undefined;
  }

  /** Whether the request is for a gateway that only other listeners serve. */
  isOnOtherListener(request: IncomingMessage, listener: ListenerIdentity): boolean {
    if (this.all.length === 0) return false;
    return this.at(request).some(({ rule }) => !isServedBy(rule.listeners, listener));
  }

  /** The error with which a caller on a cluster listener is rejected, or `undefined` if the caller may connect. */
  accessError(request: IncomingMessage, view: DaemonView): MicroclusterError | undefined {
    const { listener, trusted } = requestContext(request);
    for (const { rule } of this.at(request)) {
      const decision = decideAccess({
        listener,
        method: 'GET',
        hasHandler: true,
        rule,
        isShuttingDown: view.isShuttingDown(),
        database: view.databaseStatus(),
        trusted,
      });
      if (!decision.allow) return decision.error;
    }
    return undefined;
  }

  /**
   * The gateways that must all admit a request. A path such as `/admin/../chat` matches several, and the library decides
   * which one responds. One that is open to every client needs no protection from the callers of another.
   */
  private at(request: IncomingMessage): readonly GatewayRoute[] {
    const paths = pathsOf(request);
    const matches = this.all.filter(({ path, isSocketIo, addTrailingSlash }) =>
      paths.some(
        (requested) =>
          requested === path ||
          (isSocketIo && `${requested}/`.startsWith(addTrailingSlash ? below(path) : path)),
      ),
    );
    const placed = matches.filter(({ rule }) => rule !== UNPLACED_RULE);
    return placed.length > 0 ? placed : matches;
  }
}

/**
 * Both interpretations of the path. Socket.IO uses the raw path. Other libraries parse it as a URL, which turns
 * `/a/../b` into `/b`.
 */
function pathsOf(request: IncomingMessage): readonly string[] {
  const sent = trimmed(requestTarget(request).path);
  try {
    return [sent, trimmed(new URL(request.url ?? '/', 'ws://localhost').pathname)];
  } catch {
    return [sent];
  }
}

function normalizedRule({ rule }: GatewayRoute): object {
  return { ...rule, listeners: rule.listeners.toSorted() };
}

function below(path: string): string {
  return path === '/' ? path : `${path}/`;
}

function trimmed(path: string): string {
  return `/${path.replaceAll(/^\/+|(?<!\/)\/+$/g, '')}`;
}
