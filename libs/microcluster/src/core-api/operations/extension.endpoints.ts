/** The endpoints behind the extension API: the bus, library commands and member routes. Go Microcluster has none. */
import { Injectable } from '@nestjs/common';
import { notABusConnection } from '../../cluster/bus/bus-transport.js';
import { BUS_PATH } from '../../cluster/bus/frames.js';
import { CORE_LISTENER, UNIX_LISTENER } from '../../http/access/listener-names.js';
import {
  CoreRoute,
  defineCoreRoute,
  type CoreRequest,
  type CoreRouteDefinition,
} from '../../http/core-router/core-route.js';
import type { CliCall, ManagementRequest, MemberRequest } from '../../extension-api/decorators.js';
import { ExtensionCommands } from '../../extension-api/extension-commands.js';
import type { ExtensionMethod } from '../../extension-api/extension-methods.js';
import {
  commandCallSchema,
  commandGroupsSchema,
  commandResultSchema,
  COMMANDS_PATH,
  TARGETED_COMMANDS_PATH,
} from '../../protocol/commands.js';
import { parseValue } from '../../protocol/parse-body.js';
import { AUTHENTICATED } from '../../protocol/scopes.js';

@Injectable()
export class ExtensionEndpoints {
  constructor(private readonly commands: ExtensionCommands) {}

  /** Holds the access rule of the bus's WebSocket, and rejects ordinary requests. */
  @CoreRoute('GET', BUS_PATH, {
    listeners: [CORE_LISTENER],
    allowedBeforeInit: true,
    doc: { summary: 'Open a WebSocket that carries the bus messages of a member', rawType: '' },
  })
  bus(): never {
    throw notABusConnection();
  }

  @CoreRoute('GET', COMMANDS_PATH, {
    scope: AUTHENTICATED,
    allowedBeforeInit: true,
    doc: {
      summary: 'List the commands that libraries add to microctl',
      reply: commandGroupsSchema,
    },
  })
  listCommands() {
    return this.commands.describe();
  }

  @CoreRoute('POST', `${COMMANDS_PATH}/{group}/{command}`, {
    scope: AUTHENTICATED,
    audit: 'command.run',
    doc: {
      summary: 'Run a command of a library',
      body: commandCallSchema,
      reply: commandResultSchema,
    },
  })
  runCommand(request: CoreRequest) {
    return this.commands.run(...commandOf(request), request);
  }

  @CoreRoute('POST', `${TARGETED_COMMANDS_PATH}/{group}/{command}`, {
    scope: AUTHENTICATED,
    audit: 'command.run',
    proxyTarget: true,
    auditForwarding(this: ExtensionEndpoints, request) {
      this.commands.authorize(...commandOf(request), request);
    },
    doc: {
      summary: 'Run a command of a library on any member',
      body: commandCallSchema,
      reply: commandResultSchema,
    },
  })
  runCommandOnTarget(request: CoreRequest) {
    return this.runCommand(request);
  }
}

function commandOf({ params, body, signal }: CoreRequest): [string, string, CliCall] {
  const call = { ...parseValue(commandCallSchema, body, 'CommandCall'), signal };
  return [params['group'] ?? '', params['command'] ?? '', call];
}

/** The endpoint of a `@MemberRoute()` method. */
export function memberRoute({ method, path, call }: ExtensionMethod<'route'>): CoreRouteDefinition {
  const options = {
    listeners: [UNIX_LISTENER, CORE_LISTENER],
    proxyTarget: true,
    doc: { summary: 'A route of a library' },
  };
  return defineCoreRoute(method, `/core/features/${path}`, options, (request) => {
    const { params, query, body, signal, context } = request;
    return call({
      params,
      query,
      body,
      signal,
      member: context.peer?.name,
    } satisfies MemberRequest);
  });
}

/** The endpoint of a `@ManagementRoute()` method. */
export function managementRoute(route: ExtensionMethod<'management-route'>): CoreRouteDefinition {
  const { method, path, call, scope, needsDatabase = true, proxyTarget = false } = route;
  const options = {
    listeners: proxyTarget ? [UNIX_LISTENER, CORE_LISTENER] : [UNIX_LISTENER],
    scope,
    ...(route.audit !== undefined && { audit: route.audit }),
    allowedBeforeInit: !needsDatabase,
    proxyTarget,
    doc: { summary: 'A management route of a library' },
  };
  return defineCoreRoute(method, `/core/features/${path}`, options, (request) => {
    const { params, query, body, headers, signal, actor, hasScope, requireScope, audit } = request;
    return call({
      params,
      query,
      body,
      headers,
      signal,
      actor,
      hasScope,
      requireScope,
      audit,
    } satisfies ManagementRequest);
  });
}
