/** Turns a `FastifyAdapter` that a test has created, and may still hold, into a proxy for another adapter. */
import type { FastifyAdapter } from '@nestjs/platform-fastify';
import { requireApi } from '@microcluster/nest/testing-seam';

/**
 * Makes `original` and its Fastify instance forward all reads, writes and calls to `replacement` and its instance.
 *
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if either object keeps state that cannot be forwarded
 */
export function forwardAdapter(original: FastifyAdapter, replacement: FastifyAdapter): void {
  const instance: object = replacement.getInstance();
  requireApi(forward(original.getInstance(), instance), 'fastify', 'the mutable FastifyInstance');
  const isForwarded = forward(original, replacement) && original.getInstance<object>() === instance;
  requireApi(isForwarded, '@nestjs/platform-fastify', 'the mutable FastifyAdapter');
}

/** @returns false if `source` is sealed or frozen */
function forward(source: object, target: object): boolean {
  for (const name of Reflect.ownKeys(source)) Reflect.deleteProperty(source, name);
  const proxy = new Proxy(target, {
    set: (_target, name, value) => Reflect.set(target, name, value),
  });
  return Reflect.setPrototypeOf(source, proxy);
}
