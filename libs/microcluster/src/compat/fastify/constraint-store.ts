/**
 * Registers a route constraint whose store combines the matches of several routes. The types of Fastify's router say
 * that a store holds handlers. In fact it holds bit masks, with one bit for each handler of a path.
 */
import type { IncomingMessage } from 'node:http';
import type { FastifyRouterOptions, RawServerDefault } from 'fastify';
import { requireApi } from '../require-api.js';

export type RouterConstraints = NonNullable<FastifyRouterOptions<RawServerDefault>['constraints']>;

/** Maps constraint values to the handlers of one path. */
export interface MaskStore {
  get(value: unknown): number | null;
  set(value: unknown, mask: number): void;
}

/** Fastify's constraint strategy, with the store type that the router really uses. */
export interface MaskStrategy {
  readonly name: string;
  readonly mustMatchWhenDerived: boolean;
  storage(): MaskStore;
  deriveConstraint(request: IncomingMessage): unknown;
  validate(value: unknown): void;
}

/** Returns `constraints` with `strategy` added. */
export function withMaskStrategy(
  constraints: RouterConstraints | undefined,
  strategy: MaskStrategy,
): RouterConstraints {
  const combined: RouterConstraints = { ...constraints };
  Reflect.set(combined, strategy.name, strategy);
  return combined;
}

/**
 * Checks the value that the router passes to {@link MaskStore.set} when it registers a route.
 *
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if it is not a bit mask
 */
export function requireMask(mask: unknown): void {
  requireApi(Number.isInteger(mask), 'fastify', 'the bit mask in a constraint store');
}
