/** The example application: a cluster member that stores items. */
import { Module, type INestApplication, type Type } from '@nestjs/common';
import { WsAdapter } from '@nestjs/platform-ws';
import { MicroclusterModule, type DaemonTimeouts } from '@microcluster/nest';
import { ExtendedController } from './extended/extended.controller.js';
import { ExtendedModule } from './extended/extended.module.js';
import { CreateItems1700000000000 } from './items/create-items.migration.js';
import { Item } from './items/item.entity.js';
import { ItemsController } from './items/items.controller.js';
import { ItemsModule } from './items/items.module.js';

/** The options that come from the command line. All others are fixed in this file. */
export interface AppOptions {
  readonly stateDir: string;
  readonly version: string;
  readonly socketGroup?: string;
  readonly heartbeatIntervalMs?: number;
  readonly networkLatencyMs?: number;
  /** The address for metrics over plain HTTP, in addition to the control socket. */
  readonly metricsAddress?: string;
  readonly drainConnectionsTimeout?: number;
  readonly timeouts?: DaemonTimeouts;
}

/** Configures the application before it starts. Its gateways use plain WebSockets. */
export function configure(app: INestApplication): void {
  app.useWebSocketAdapter(new WsAdapter(app));
}

/**
 * Creates the root module of a daemon with these options.
 *
 * @param optionalModules the modules that flags have enabled
 */
export function appModule(
  { metricsAddress, ...options }: AppOptions,
  optionalModules: readonly Type[] = [],
): Type {
  @Module({
    imports: [
      MicroclusterModule.forRoot({
        ...options,
        ...(metricsAddress === undefined ? {} : { metrics: { address: metricsAddress } }),
        entities: [Item],
        migrations: [CreateItems1700000000000],
        apiExtensions: ['items'],
        servers: {
          items: { coreApi: true, serveUnix: true, resources: [ItemsController] },
          extended: { coreApi: true, serveUnix: true, resources: [ExtendedController] },
        },
      }),
      ItemsModule,
      ExtendedModule,
      ...optionalModules,
    ],
  })
  class AppModule {}
  return AppModule;
}
