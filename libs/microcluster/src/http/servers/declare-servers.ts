/** Validates the `servers` map together with the decorators, before any listener opens. */
import type { Type } from '@nestjs/common';
import { requestMethodOf } from '../../compat/nest/route-metadata.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { isSocketPath } from '../../protocol/address.js';
import { parseName } from '../../protocol/member-name.js';
import type { ServerArgs } from '../../settings/daemon-settings.js';
import { placementOn } from '../access/access-metadata.js';
import { CORE_LISTENER, PRE_INIT_LISTENER, UNIX_LISTENER } from '../access/listener-names.js';
import { DeclaredServers, listenAddress, type DeclaredServer } from './declared-servers.js';

/** The default drain timeout of a public server, in milliseconds. It is well within systemd's 90 s stop timeout. */
const PUBLIC_DRAIN_MS = 30_000;

/**
 * The names of the built-in listeners and certificates, which an additional server cannot use (protocol.md,
 * "Certificates").
 */
const RESERVED_NAMES: ReadonlySet<string> = new Set([
  CORE_LISTENER,
  UNIX_LISTENER,
  PRE_INIT_LISTENER,
  'cluster',
  'server',
]);

/**
 * Validates every server, and combines its settings from the map and the decorators.
 *
 * @param servers `DaemonArgs.servers`
 * @param controllers all controller classes of the application
 * @param coreAddress the address of the Core API or the pre-init listener, if it is known
 * @throws InvalidValueError for an invalid name, or MicroclusterError `SERVER_SETTINGS` for any other problem
 */
export function declareServers(
  servers: Readonly<Record<string, ServerArgs>>,
  controllers: readonly Type[],
  coreAddress?: string,
): DeclaredServers {
  requireDeclared(servers, controllers);
  const declared = new DeclaredServers(
    Object.entries(servers).map(([name, server]) => declare(name, server, controllers)),
  );
  declared.checkAddresses(coreAddress);
  return declared;
}

function declare(name: string, server: ServerArgs, controllers: readonly Type[]): DeclaredServer {
  parseName('Server', name);
  if (RESERVED_NAMES.has(name)) reject(`Cannot use the reserved server name "${name}"`);
  const { coreApi = false, serveUnix = false, dedicatedCertificate = false } = server;
  const isPublic = server.public === true;
  const resources = server.resources ?? [];
  const tagged = controllers.filter((controller) => serversOf(controller).includes(name));
  const members = new Set([...resources, ...tagged]);
  if (members.size === 0 && !isPublic) reject('Server must have defined resources', name);
  if (serveUnix && !coreApi) {
    reject('Cannot serve non-core API resources over the core unix socket', name);
  }
  if (coreApi && dedicatedCertificate) {
    reject('Core API server cannot have a dedicated certificate', name);
  }
  const address = listenAddress(server.serverConfig?.address);
  if (coreApi && address !== undefined) {
    reject('Core API server cannot have a pre-defined address', name);
  }
  if (coreApi && isPublic) {
    reject('A server is either public or part of the Core API; drop "public" or "coreApi"', name);
  }
  const isOnSocket = address !== undefined && isSocketPath(address);
  if (!isPublic && (isOnSocket || server.tls === false)) {
    reject(
      'Only a public server can run without TLS; add "public: true", or give it an ip:port and drop "tls: false"',
      name,
    );
  }
  if (isOnSocket && server.tls === true) {
    reject('A unix socket is served without TLS; drop "tls: true"', name);
  }
  const { maxWriteWaitMs } = server;
  if (!isPublic && maxWriteWaitMs !== undefined) {
    reject(
      'Only a public server rejects requests under overload; add "public: true", or drop "maxWriteWaitMs"',
      name,
    );
  }
  for (const controller of resources) requireEndpoints(name, controller, controllers);
  return {
    name,
    coreApi,
    serveUnix,
    dedicatedCertificate,
    isPublic,
    isTls: server.tls !== false,
    address,
    maxWriteWaitMs,
    resources,
    preInit:
      server.preInit === true ||
      (!coreApi && [...members].some((controller) => placementOn(controller).preInit === true)),
    drainTimeoutMs: server.drainConnectionsTimeout ?? (isPublic ? PUBLIC_DRAIN_MS : 0),
  };
}

function requireEndpoints(name: string, controller: Type, controllers: readonly Type[]): void {
  if (!controllers.includes(controller)) {
    reject(
      `Server "${name}" offers the controller ${controller.name}, which no module declares; add it to the controllers of a module`,
    );
  }
  if (!hasEndpoints(controller)) reject(`Server "${name}" resource must have defined endpoints`);
}

/** A controller whose `@Server()` names an undeclared server would not be served anywhere. */
function requireDeclared(
  servers: Readonly<Record<string, ServerArgs>>,
  controllers: readonly Type[],
): void {
  for (const controller of controllers) {
    for (const name of serversOf(controller)) {
      if (!Object.hasOwn(servers, name)) {
        reject(
          `The controller ${controller.name} is tagged @Server("${name}"), but the servers of MicroclusterModule have no such name; declare it there or correct the tag`,
        );
      }
    }
  }
}

function serversOf(controller: Type): readonly string[] {
  return placementOn(controller).servers ?? [];
}

function hasEndpoints(controller: Type): boolean {
  const start: unknown = controller.prototype;
  let prototype = typeof start === 'object' ? start : null;
  while (prototype !== null && prototype !== Object.prototype) {
    for (const { value } of Object.values(Object.getOwnPropertyDescriptors(prototype))) {
      const method: unknown = value;
      if (typeof method === 'function' && requestMethodOf(method) !== undefined) return true;
    }
    const parent: unknown = Object.getPrototypeOf(prototype);
    prototype = typeof parent === 'object' ? parent : null;
  }
  return false;
}

/** @param server appended in parentheses, for messages whose fixed text does not name the server */
function reject(text: string, server?: string): never {
  const reason = server === undefined ? text : `${text} (server "${server}")`;
  throw new MicroclusterError('SERVER_SETTINGS', { reason });
}
