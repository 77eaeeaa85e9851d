/** Generates the OpenAPI operations of the Core API from its route declarations. */
import { capitalize } from '../../errors/hints.js';
import { MANAGEMENT_LISTENER } from '../../http/access/listener-names.js';
import { BEARER_TOKEN } from '../../http/routing/require-scope.js';
import type { CoreRouteDefinition } from '../../http/core-router/core-route.js';
import { AUTHENTICATED, PUBLIC } from '../../protocol/scopes.js';
import {
  EMPTY_METADATA,
  ERROR,
  reasonPhrase,
  accessErrors,
  securityOf,
  successSchema,
  targetParameter,
} from './envelope-schemas.js';
import type { OpenApiOperation, OpenApiPaths, OpenApiResponse } from './openapi-document.js';
import { wireSchema, type SchemaNames } from './wire-schema.js';

const TAG = 'Core API';
/** An operation ID consists of the method and the words of the path. */
const WORD = /[A-Za-z0-9]+/g;

/** The operations for the `routes` that `listener` serves. */
export function coreOperations(
  routes: readonly CoreRouteDefinition[],
  listener: string,
  names: SchemaNames,
): OpenApiPaths {
  const paths: Record<string, Record<string, OpenApiOperation>> = {};
  for (const route of routes) {
    if (!route.rule.listeners.includes(listener)) continue;
    const operations = (paths[route.path] ??= {});
    operations[route.method.toLowerCase()] = operationOf(route, listener, names);
  }
  return paths;
}

function operationOf(
  route: CoreRouteDefinition,
  listener: string,
  names: SchemaNames,
): OpenApiOperation {
  const { method, path, rule, doc } = route;
  const body = doc?.body;
  const scope = listener === MANAGEMENT_LISTENER ? route.scope : undefined;
  return {
    operationId: `${method.toLowerCase()}${[...path.matchAll(WORD)].map(([word]) => capitalize(word)).join('')}`,
    ...(doc && { summary: doc.summary }),
    tags: [TAG],
    parameters: [...pathParameters(path), ...queryParameters(doc?.query), ...targetParameter(rule)],
    ...(body && {
      requestBody: {
        required: true,
        content: { 'application/json': { schema: wireSchema(body, 'request', names) } },
      },
    }),
    responses: {
      200: success(route, names),
      ...(body && { 400: ERROR }),
      ...accessErrors(
        scope === undefined ? rule : { ...rule, allowUntrusted: scope === PUBLIC },
        listener,
      ),
      ...(scope !== undefined && scope !== PUBLIC && { 401: ERROR }),
    },
    ...(scope === undefined ? securityOf(rule, listener) : bearerSecurity(scope)),
  };
}

function bearerSecurity(scope: string): Pick<OpenApiOperation, 'security'> {
  if (scope === PUBLIC) return {};
  return { security: [{ [BEARER_TOKEN]: scope === AUTHENTICATED ? [] : [scope] }] };
}

function success({ doc }: CoreRouteDefinition, names: SchemaNames): OpenApiResponse {
  const description = reasonPhrase(200);
  if (doc?.rawType === '') return { description };
  if (doc?.rawType !== undefined) return { description, content: { [doc.rawType]: {} } };
  const metadata =
    doc?.reply === undefined ? EMPTY_METADATA : wireSchema(doc.reply, 'reply', names);
  return { description, content: { 'application/json': { schema: successSchema(200, metadata) } } };
}

function pathParameters(path: string): object[] {
  return [...path.matchAll(/\{([^}]+)\}/g)].map(([, name]) => ({
    name,
    in: 'path',
    required: true,
    schema: { type: 'string' },
  }));
}

function queryParameters(query: Readonly<Record<string, string>> = {}): object[] {
  return Object.entries(query).map(([name, description]) => ({
    name,
    in: 'query',
    required: false,
    description,
    schema: { type: 'string' },
  }));
}
