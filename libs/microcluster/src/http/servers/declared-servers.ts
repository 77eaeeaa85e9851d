/** The validated set of servers that an application declares. */
import path from 'node:path';
import type { Type } from '@nestjs/common';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { Address, DEFAULT_PORT, isSocketPath } from '../../protocol/address.js';

/** One declared server, with the settings from the map and the decorators combined. */
export interface DeclaredServer {
  readonly name: string;
  readonly coreApi: boolean;
  /** Whether its listener, or its part of the Core API, is available before initialization. */
  readonly preInit: boolean;
  readonly serveUnix: boolean;
  /** Whether it serves the application to any client, as plain Nest would. */
  readonly isPublic: boolean;
  /** Whether it serves HTTPS. Only a public server may serve plain HTTP. */
  readonly isTls: boolean;
  /** The canonical default address of its listener, if it has one. */
  readonly address: string | undefined;
  readonly dedicatedCertificate: boolean;
  /** In milliseconds. */
  readonly drainTimeoutMs: number;
  readonly maxWriteWaitMs?: number | undefined;
  /** The controllers listed in the map. Controllers that name the server with `@Server()` are not included. */
  readonly resources: readonly Type[];
}

/** All servers of a daemon. Only their listen addresses can change while the daemon runs. */
export class DeclaredServers {
  constructor(readonly all: readonly DeclaredServer[]) {}

  /** The servers that have a separate listener. */
  get additional(): readonly DeclaredServer[] {
    return this.all.filter((server) => !server.coreApi);
  }

  /** The `maxWriteWaitMs` of each server that has one, by its name. */
  get writeWaitLimits(): ReadonlyMap<string, number> {
    return new Map(
      this.all.flatMap(({ name, maxWriteWaitMs }) =>
        maxWriteWaitMs === undefined ? [] : [[name, maxWriteWaitMs] as const],
      ),
    );
  }

  /** The additional server of that name. */
  additionalNamed(name: string): DeclaredServer | undefined {
    return this.additional.find((server) => server.name === name);
  }

  /**
   * Checks the default addresses against each other and against the Core API's address. It runs at startup and again at
   * initialization.
   *
   * @throws MicroclusterError `SERVER_SETTINGS` if two addresses are equal
   */
  checkAddresses(coreAddress: string | undefined): void {
    const owners = new Map<string, string>();
    if (coreAddress !== undefined) owners.set(coreAddress, 'the Core API');
    for (const { name, address } of this.all) {
      if (address === undefined) continue;
      const owner = owners.get(address);
      if (owner !== undefined) {
        throw new MicroclusterError('SERVER_SETTINGS', {
          reason: `Server address "${address}" conflicts with another Server (server "${name}" and ${owner})`,
        });
      }
      owners.set(address, `server "${name}"`);
    }
  }
}

/** The canonical form of a listen address. The port defaults to 8443, and an empty string means no address. */
export function listenAddress(text: string | undefined): string | undefined {
  if (text === undefined || text === '') return undefined;
  return isSocketPath(text)
    ? path.normalize(text)
    : Address.parse(text, { defaultPort: DEFAULT_PORT, literal: true }).toString();
}
