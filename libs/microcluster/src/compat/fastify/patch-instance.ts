/** Replaces methods of a Fastify instance for which Fastify has no hook or option. */
import type { RequestListener } from 'node:http';
import type { FastifyBodyParser, FastifyInstance, InjectOptions } from 'fastify';
import { requireApi, requireMethods } from '../require-api.js';
import { injectRequest } from './inject-request.js';

const REPLACED_METHODS = [
  'inject',
  'routing',
  'getDefaultJsonParser',
  'hasRoute',
  'findRoute',
] as const;

type ReplacedMethod = (typeof REPLACED_METHODS)[number];

/** The behavior that replaces Fastify's. */
export interface InstancePatches {
  /** Receives the requests of `inject()`, which would otherwise go straight to Fastify's router. */
  readonly onInject: RequestListener;
  /** Receives the requests that plugins such as `@fastify/websocket` pass to `routing()`. */
  readonly onRouting: RequestListener;
  /** Wraps the JSON parser that Nest obtains from `getDefaultJsonParser()`. */
  readonly wrapJsonParser: (parser: FastifyBodyParser<string>) => FastifyBodyParser<Buffer>;
  /** Constraints to add to each lookup. Every route has a constraint that plugins do not know about. */
  readonly lookupConstraints: Readonly<Record<'hasRoute' | 'findRoute', object>>;
}

/**
 * Fastify's request handler. Call this before {@link patchInstance} replaces it.
 *
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if the instance does not expose it
 */
export function unpatchedRouting(instance: Pick<FastifyInstance, 'routing'>): RequestListener {
  requireMethods(instance, ['routing'], 'fastify', 'FastifyInstance');
  return instance.routing.bind(instance);
}

/**
 * Applies `patches` to a new Fastify instance.
 *
 * Only the presence of the methods can be checked here. Tests verify that Nest and plugins still call them.
 *
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if a method is missing or cannot be replaced
 */
export function patchInstance(
  instance: Pick<FastifyInstance, ReplacedMethod>,
  patches: InstancePatches,
): void {
  requireMethods(instance, REPLACED_METHODS, 'fastify', 'FastifyInstance');
  const replace = (name: ReplacedMethod, value: (...args: never[]) => unknown): void => {
    const isReplaced = Reflect.defineProperty(instance, name, { value });
    requireApi(isReplaced, 'fastify', `FastifyInstance.${name}()`);
  };

  replace('inject', (options?: InjectOptions | string) => injectRequest(patches.onInject, options));
  replace('routing', patches.onRouting);

  const defaultJsonParser = instance.getDefaultJsonParser.bind(instance);
  replace('getDefaultJsonParser', (...actions: Parameters<typeof defaultJsonParser>) =>
    patches.wrapJsonParser(defaultJsonParser(...actions)),
  );

  for (const name of ['hasRoute', 'findRoute'] as const) {
    const lookUp = instance[name];
    replace(name, function (this: unknown, route: { readonly constraints?: object }): unknown {
      const constraints = { ...route.constraints, ...patches.lookupConstraints[name] };
      return Reflect.apply(lookUp, this, [{ ...route, constraints }]);
    });
  }
}
