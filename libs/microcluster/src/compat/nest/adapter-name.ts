/** Libraries such as `@nestjs/serve-static` and `nestjs-cls` detect the HTTP platform by the adapter's class name. */
import { FastifyAdapter } from '@nestjs/platform-fastify';

/** Gives a subclass of `FastifyAdapter` the name of its base class. The name is copied, so it needs no check. */
export function inheritAdapterName(adapterClass: { readonly prototype: FastifyAdapter }): void {
  Object.defineProperty(adapterClass, 'name', { value: FastifyAdapter.name });
}
