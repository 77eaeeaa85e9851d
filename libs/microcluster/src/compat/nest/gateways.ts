/** Finds WebSocket gateways without importing `@nestjs/websockets`, which may not be installed. */
import type { Type } from '@nestjs/common';
import type { ApplicationConfig, DiscoveryService } from '@nestjs/core';
import { requireApi, requireMethods } from '../require-api.js';

/** The metadata keys of `@WebSocketGateway()`. */
const GATEWAY_METADATA = 'websockets:is_gateway';
const GATEWAY_OPTIONS = 'websockets:gateway_options';
const PORT_METADATA = 'port';
/** The metadata key of `@SubscribeMessage()`. Only a warning depends on it, so it is not checked. */
const MESSAGE_MAPPING_METADATA = 'websockets:message_mapping';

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
      const path = gatewayOptions(type).path ?? (isSocketIo ? '/socket.io' : '/');
      return { type, path, isSocketIo };
    });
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
