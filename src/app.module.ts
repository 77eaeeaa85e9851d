/** The example application: a cluster member that stores items. */
import { Module, type DynamicModule, type INestApplication, type Type } from '@nestjs/common';
import { WsAdapter } from '@nestjs/platform-ws';
import { MicroclusterModule, type DaemonArgs } from '@microcluster/nest';
import { ExtendedController } from './extended/extended.controller.js';
import { ExtendedModule } from './extended/extended.module.js';
import { CreateItems1700000000000 } from './items/create-items.migration.js';
import { Item } from './items/item.entity.js';
import { ItemsController } from './items/items.controller.js';
import { ItemsModule } from './items/items.module.js';
import { MemberController } from './member/member.controller.js';

/** The options that the program provides. Its migrations follow the first one. `runDaemon` adds those from the command line. */
export type AppOptions = Pick<DaemonArgs, 'version' | 'migrations'>;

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
  options: AppOptions,
  optionalModules: readonly (Type | DynamicModule)[] = [],
): Type {
  @Module({
    imports: [
      MicroclusterModule.forRoot({
        ...options,
        entities: [Item],
        migrations: [CreateItems1700000000000, ...(options.migrations ?? [])],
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
    controllers: [MemberController],
  })
  class AppModule {}
  return AppModule;
}
