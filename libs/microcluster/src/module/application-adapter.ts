/** The HTTP adapter of the application, as the daemon needs it. */
import type { HttpAdapterHost } from '@nestjs/core';
import { ConfigurationError } from '../errors/expected-failure.js';
import type { RequestTaker } from '../http/listeners/http-front.js';
import { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';

/**
 * The adapter of the application.
 * @throws TypeError when the application was made with another one
 */
export function adapterOf(host: HttpAdapterHost): MicroclusterAdapter {
  const adapter: unknown = host.httpAdapter;
  if (!(adapter instanceof MicroclusterAdapter)) {
    throw new ConfigurationError(
      'MicroclusterModule needs its own HTTP adapter; create the application with NestFactory.create(AppModule, new MicroclusterAdapter())',
    );
  }
  return adapter;
}

/** What the listeners hand requests to: the adapter, which a testing module makes later than its providers. */
export function lazyDispatcher(host: HttpAdapterHost): RequestTaker {
  let known: MicroclusterAdapter | undefined;
  const adapter = (): MicroclusterAdapter => (known ??= adapterOf(host));
  return {
    get application() {
      return adapter().application;
    },
    dispatch: (request, response) => {
      adapter().dispatch(request, response);
    },
    dispatchUpgrade: (request, socket, head) => {
      adapter().dispatchUpgrade(request, socket, head);
    },
  };
}
