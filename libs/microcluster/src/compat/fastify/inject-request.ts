/** Loads `light-my-request`, the library behind Fastify's `inject()`, which Fastify does not re-export. */
import type { RequestListener } from 'node:http';
import { createRequire } from 'node:module';
import { Stream } from 'node:stream';
import type { InjectOptions, LightMyRequestChain } from 'fastify';
import { requireApi } from '../require-api.js';

/**
 * Builds a request without a socket from `options` and passes it to `dispatch`, as Fastify's `inject()` does.
 *
 * The library is slow to load and most daemons never need it, so it is checked on first use and not at startup.
 *
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if the library no longer exports a function
 */
export function injectRequest(
  dispatch: RequestListener,
  options: InjectOptions | string | undefined,
): LightMyRequestChain {
  // Resolved through Nest's adapter, because its copy of Fastify may not be visible from this package.
  const adapter = createRequire(import.meta.url).resolve('@nestjs/platform-fastify');
  const fastify = createRequire(adapter).resolve('fastify');
  const lightMyRequest: unknown = createRequire(fastify)('light-my-request');
  requireApi(typeof lightMyRequest === 'function', 'fastify', 'light-my-request');
  const payload = typeof options === 'object' ? (options.payload ?? options.body) : undefined;
  // The library omits Node's `complete`, without which every request counts as an unfinished upload.
  const listener: RequestListener = (request, response) => {
    request.complete = !(payload instanceof Stream);
    request.once('end', () => (request.complete = true));
    dispatch(request, response);
  };
  return Reflect.apply(lightMyRequest, undefined, [listener, options]);
}
