/** The configuration of this member: `/core/1.0/daemon/servers` and `/core/1.0/daemon/config` (protocol.md, "Configuration"). */
import { Injectable } from '@nestjs/common';
import { DaemonConfiguration } from '../../cluster/member/daemon-configuration.js';
import { badRequest } from '../../errors/microcluster-error.js';
import { CLUSTER_LISTENERS } from '../../http/access/listener-names.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';
import { encodeValue, parseValue } from '../../protocol/parse-body.js';
import {
  daemonConfigPatchSchema,
  daemonConfigSchema,
  openServerSchema,
  serverConfigsSchema,
  serverListenConfigsSchema,
  serversBodySchema,
} from '../../protocol/schemas.js';

const CONFIGURE = { scope: 'daemon', audit: 'daemon.configure', listeners: CLUSTER_LISTENERS };

const RESTART = {
  restart:
    '`true` applies the failure domain before the response is sent. If the domain has changed, this restarts ' +
    "the member's database.",
};

const IN_FORCE = {
  'in-force':
    '`true` shows the failure domain that the database is running with. The stored one may not apply until a ' +
    'restart. It also lists the servers that listen on the address that the application declares.',
};

@Injectable()
export class DaemonEndpoints {
  constructor(private readonly configuration: DaemonConfiguration) {}

  @CoreRoute('GET', '/core/1.0/daemon/servers', {
    scope: 'status',
    listeners: CLUSTER_LISTENERS,
    doc: { summary: 'Show the addresses of the additional servers', reply: serverConfigsSchema },
  })
  async servers() {
    return encodeValue(serverConfigsSchema, (await this.configuration.read()).servers);
  }

  @CoreRoute('PUT', '/core/1.0/daemon/servers', {
    ...CONFIGURE,
    doc: {
      summary: 'Change the addresses of the additional servers',
      body: serverListenConfigsSchema,
    },
  })
  async replaceServers({ body, signal: caller }: CoreRequest): Promise<void> {
    const servers = parseValue(serversBodySchema, body, 'ServerConfig');
    await this.configuration.change({ servers }, { caller });
  }

  @CoreRoute('PUT', '/core/1.0/daemon/servers/{name}', {
    scope: 'daemon',
    audit: 'server.open',
    proxyTarget: true,
    auditForwarding: true,
    doc: { summary: 'Open or move one additional server', body: openServerSchema },
  })
  async openServer({ params, body, signal: caller }: CoreRequest): Promise<void> {
    const { address } = parseValue(openServerSchema, body ?? {}, 'ServerConfig');
    await this.configuration.openServer(params['name'] ?? '', address, { caller });
  }

  @CoreRoute('DELETE', '/core/1.0/daemon/servers/{name}', {
    scope: 'daemon',
    audit: 'server.close',
    proxyTarget: true,
    auditForwarding: true,
    doc: { summary: 'Close one additional server' },
  })
  async closeServer({ params, signal: caller }: CoreRequest): Promise<void> {
    await this.configuration.closeServer(params['name'] ?? '', { caller });
  }

  @CoreRoute('GET', '/core/1.0/daemon/config', {
    scope: 'status',
    listeners: CLUSTER_LISTENERS,
    doc: {
      summary: 'Show the configuration of this member',
      reply: daemonConfigSchema,
      query: IN_FORCE,
    },
  })
  async config({ query }: CoreRequest) {
    const active = booleanParameter(query, 'in-force');
    const config = await this.configuration.read({ active });
    const reply = encodeValue(daemonConfigSchema, config);
    if (!active) return reply;
    // Added after encoding, because a declared server may listen on a unix socket, which the stored form cannot hold.
    return { ...reply, servers: { ...config.servers, ...this.configuration.listening() } };
  }

  /**
   * Replaces the whole configuration. Omitted keys revert to the application's options. Name and address cannot change.
   */
  @CoreRoute('PUT', '/core/1.0/daemon/config', {
    ...CONFIGURE,
    doc: {
      summary: 'Replace the configuration of this member',
      body: daemonConfigPatchSchema,
      query: RESTART,
    },
  })
  async replaceConfig({ body, query, signal: caller }: CoreRequest): Promise<void> {
    const config = parseValue(daemonConfigPatchSchema, body, 'DaemonConfig');
    await this.configuration.replace(config, {
      restart: booleanParameter(query, 'restart'),
      caller,
    });
  }

  /** Replaces only the keys in the request. As in Go, `servers` is one key, so the servers that it omits are closed. */
  @CoreRoute('PATCH', '/core/1.0/daemon/config', {
    ...CONFIGURE,
    doc: {
      summary: 'Update part of the configuration of this member',
      body: daemonConfigPatchSchema,
      query: RESTART,
    },
  })
  async patchConfig({ body, query, signal: caller }: CoreRequest): Promise<void> {
    const config = parseValue(daemonConfigPatchSchema, body, 'DaemonConfig');
    await this.configuration.change(config, {
      restart: booleanParameter(query, 'restart'),
      caller,
    });
  }
}

/** @throws MicroclusterError `BAD_REQUEST` for any other value, so that a typo is not silently read as `false` */
function booleanParameter(query: URLSearchParams, name: string): boolean {
  const given = query.get(name) ?? 'false';
  if (given === 'true' || given === '1') return true;
  if (given === 'false' || given === '0') return false;
  throw badRequest(`The parameter ${name} must be true or false, not ${quoted(given)}`);
}
