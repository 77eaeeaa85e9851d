/** Fastify serves HEAD requests through the GET route of a path, unless the application declares a HEAD route. */
import { RequestMethod } from '@nestjs/common';
import type { RouteOptions } from 'fastify';
import { requestMethodOf } from '../../compat/nest/route-metadata.js';
import { CLOSED_RULE } from '../access/access-rule.js';
import type { RouteAccess } from './route-access.js';

/**
 * Disables the HEAD route that Fastify derives from a GET route if the application declares its own, in either order.
 */
export class HeadRoutes {
  private readonly implied = new Map<string, RouteAccess>();
  private readonly declared = new Set<string>();

  /**
   * Records a controller's route.
   *
   * @param method the controller method
   * @param distinction the constraints that distinguish routes with the same path
   * @returns whether Fastify derived this route from a GET route
   */
  isImplied(
    options: RouteOptions,
    method: object,
    access: RouteAccess,
    distinction: string,
  ): boolean {
    if (!methodsOf(options).includes('HEAD')) return false;
    const key = `${options.url} ${distinction}`;
    const declares = requestMethodOf(method);
    if (declares === RequestMethod.GET) {
      if (this.declared.has(key)) access.rule = CLOSED_RULE;
      else this.implied.set(key, access);
      return true;
    }
    this.declared.add(key);
    const implied = this.implied.get(key);
    if (implied !== undefined) implied.rule = CLOSED_RULE;
    return false;
  }
}

/** The methods of a route. */
export function methodsOf({ method }: RouteOptions): readonly string[] {
  return Array.isArray(method) ? method : [method];
}
