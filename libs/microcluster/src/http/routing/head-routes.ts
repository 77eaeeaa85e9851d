/** HEAD requests: Fastify answers them by the GET route of the path, unless the application has a route for them. */
import { RequestMethod } from '@nestjs/common';
import type { RouteOptions } from 'fastify';
import { requestMethodOf } from '../../compat/nest/route-metadata.js';
import { CLOSED_RULE } from '../access/access-rule.js';
import type { RouteAccess } from './route-access.js';

/** Closes the HEAD routes that Fastify makes of GET routes where the application has its own, in either order. */
export class HeadRoutes {
  private readonly implied = new Map<string, RouteAccess>();
  private readonly declared = new Set<string>();

  /**
   * Notes a route of a controller.
   *
   * @param method the controller's
   * @param distinction what else than the path tells routes apart
   * @returns whether Fastify has made it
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
