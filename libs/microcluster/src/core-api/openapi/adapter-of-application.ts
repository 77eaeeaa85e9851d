/** Gets the adapter of an application for which an OpenAPI document is generated. */
import type { INestApplication } from '@nestjs/common';
import {
  CORE_LISTENER,
  MANAGEMENT_LISTENER,
  PRE_INIT_LISTENER,
  UNIX_LISTENER,
} from '../../http/access/listener-names.js';
import { MicroclusterAdapter } from '../../http/routing/microcluster-adapter.js';
import { DeclaredServers } from '../../http/servers/declared-servers.js';

/** @throws TypeError if the application has a different adapter, or does not have one of `listeners` */
export function adapterOfApplication(
  app: INestApplication,
  listeners: readonly string[],
): MicroclusterAdapter {
  const adapter: unknown = app.getHttpAdapter();
  if (!(adapter instanceof MicroclusterAdapter)) {
    throw new TypeError(
      'OpenAPI documents require a MicroclusterAdapter. Create the application with ' +
        'NestFactory.create(AppModule, new MicroclusterAdapter())',
    );
  }
  const { additional } = app.get(DeclaredServers, { strict: false });
  const known = [
    CORE_LISTENER,
    UNIX_LISTENER,
    PRE_INIT_LISTENER,
    MANAGEMENT_LISTENER,
    ...additional.map(({ name }) => name),
  ];
  const unknown = listeners.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new TypeError(
      `The application has no listener "${unknown}"; it has ${known.join(', ')}. Servers with coreApi are on "core"`,
    );
  }
  return adapter;
}
