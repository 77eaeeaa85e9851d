/** Finds WebSocket gateways without importing `@nestjs/websockets`, which may not be installed. */
import type { Type } from '@nestjs/common';
import type { ApplicationConfig, DiscoveryService } from '@nestjs/core';
import { requireApi, requireMethods } from '../require-api.js';

/** The metadata keys of `@WebSocketGateway()`. */
const GATEWAY_METADATA = 'websockets:is_gateway';
const GATEWAY_OPTIONS = 'websockets:gateway_options';
const PORT_METADATA = 'port';
/** The metadata keys of `@SubscribeMessage()` and `@WebSocketServer()`. `access-validator.spec.ts` pins them. */
const MESSAGE_MAPPING_METADATA = 'websockets:message_mapping';
const SERVER_METADATA = 'websockets:is_socket';

/** The path of each gateway's server, which a custom WebSocket adapter may have chosen. */
const servedPaths = new WeakMap<object, string>();

/** A gateway that shares the application's HTTP server. */
export interface Gateway {
  readonly type: Type;
  readonly path: string;
  readonly isSocketIo: boolean;
}

/** The decorator is not available for a probe, so this checks that each gateway has all three keys. */
export function checkGateways(discovery: DiscoveryService, config: ApplicationConfig): void {
  requireMethods(config, ['getIoAdapter'], '@nestjs/core', 'ApplicationConfig');
  for (const type of providerClasses(discovery)) {
    const has = (key: string): boolean => Reflect.hasMetadata(key, type);
    if (!has(GATEWAY_METADATA) && !has(GATEWAY_OPTIONS)) continue;
    for (const key of [GATEWAY_METADATA, GATEWAY_OPTIONS, PORT_METADATA]) {
      requireApi(has(key), '@nestjs/websockets', `the gateway metadata key "${key}"`);
    }
  }
}

export function isGateway(type: Type): boolean {
  return Reflect.getMetadata(GATEWAY_METADATA, type) === true;
}

export function hasDedicatedPort(type: Type): boolean {
  return isGateway(type) && Number(Reflect.getMetadata(PORT_METADATA, type) ?? 0) !== 0;
}

/** The options of `@WebSocketGateway()` that decide which requests it takes. */
export function gatewayOptions(type: Type): {
  readonly path?: string;
  readonly addTrailingSlash?: boolean;
} {
  return Reflect.getMetadata(GATEWAY_OPTIONS, type) ?? {};
}

export function isMessageHandler(method: object): boolean {
  return Reflect.hasMetadata(MESSAGE_MAPPING_METADATA, method);
}

/** The gateways on the application's HTTP server. A gateway with a dedicated port listens by itself, as in plain Nest. */
export function findGateways(discovery: DiscoveryService, config: ApplicationConfig): Gateway[] {
  const isSocketIo = usesSocketIo(config);
  return providerClasses(discovery)
    .filter((type) => isGateway(type) && !hasDedicatedPort(type))
    .map((type) => {
      const declared = gatewayOptions(type).path ?? (isSocketIo ? '/socket.io' : '/');
      return { type, path: servedPaths.get(type) ?? declared, isSocketIo };
    });
}

/** Makes Nest report the server of each gateway, as it does to a `@WebSocketServer()`. Call this before `app.init()`. */
export function observeGatewayPaths(discovery: DiscoveryService): void {
  const key = 'microclusterGatewayServer';
  for (const { prototype } of providerClasses(discovery).filter((type) => isGateway(type))) {
    Reflect.defineMetadata(SERVER_METADATA, true, prototype, key);
    Object.defineProperty(prototype, key, {
      enumerable: true,
      configurable: true,
      set: recordPath,
    });
  }
}

/** @param given a server of `ws`, or a server or a namespace of Socket.IO */
function recordPath(this: object, given: { server?: unknown; path?: unknown } | undefined): void {
  const server = Object(given?.path === undefined ? given?.server : given);
  const path: unknown = typeof server.path === 'function' ? server.path() : server.path;
  if (typeof path === 'string') servedPaths.set(this.constructor, path);
}

/**
 * Keeps Nest from creating a server for any gateway, and from calling its `afterInit()`. Rejecting requests would not
 * reach a gateway with a dedicated port. Call this before `app.init()`.
 */
export function disableGateways(discovery: DiscoveryService): void {
  for (const wrapper of discovery.getProviders()) {
    const { metatype } = wrapper;
    if (typeof metatype !== 'function' || !Reflect.hasMetadata(GATEWAY_METADATA, metatype))
      continue;
    requireApi('isNotMetatype' in wrapper, '@nestjs/core', 'InstanceWrapper.isNotMetatype');
    Reflect.defineProperty(wrapper, 'isNotMetatype', { value: true });
  }
}

function providerClasses(discovery: DiscoveryService): Type[] {
  const metatypes = new Set(discovery.getProviders().map(({ metatype }) => metatype));
  return [...metatypes].filter((metatype): metatype is Type => typeof metatype === 'function');
}

function usesSocketIo(config: ApplicationConfig): boolean {
  const adapter: unknown = config.getIoAdapter();
  return typeof adapter === 'object' && adapter !== null && 'createIOServer' in adapter;
}
