/** Gives the daemon access to the application's HTTP adapter. */
import type { HttpAdapterHost } from '@nestjs/core';
import { ConfigurationError } from '../errors/expected-failure.js';
import type { ListenerAdapter } from '../http/listeners/listener-adapter.js';
import { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { withScriptAdvice } from '../settings/script-advice.js';

/**
 * Returns the application's adapter.
 *
 * @throws ConfigurationError if it is not a `MicroclusterAdapter`
 */
export function adapterOf(host: HttpAdapterHost): MicroclusterAdapter {
  const adapter: unknown = host.httpAdapter;
  if (!(adapter instanceof MicroclusterAdapter)) {
    const message =
      'MicroclusterModule requires MicroclusterAdapter. Create the application with ' +
      'NestFactory.create(AppModule, new MicroclusterAdapter())';
    throw withScriptAdvice(new ConfigurationError(message));
  }
  return adapter;
}

/**
 * Dispatches the listeners' requests to the adapter. It is resolved lazily, because a testing module creates its
 * providers before its adapter.
 */
export function lazyDispatcher(host: HttpAdapterHost): ListenerAdapter {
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
