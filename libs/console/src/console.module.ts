/** The console's Nest module. */
import {
  MicroclusterModule,
  RunsOnWitness,
  withAsyncOptions,
  type AsyncModuleOptions,
} from '@microcluster/nest';
import { Module, type DynamicModule, type Provider } from '@nestjs/common';
import { AccessRoutes } from './access/access.routes.js';
import {
  BRANDING,
  parseConsoleOptions,
  type Branding,
  type ConsoleOptions,
  type ParsedConsoleOptions,
} from './console-options.js';
import { DataRoutes } from './data/data.routes.js';
import { DatabaseStateRoutes } from './data/database-state.routes.js';
import { ConsoleFiles } from './files/console-files.js';
import { HistoryFiles } from './history/history-files.js';
import { HistoryRecorder } from './history/history-recorder.js';
import { HistoryRoutes } from './history/history.routes.js';
import { PagesModule } from './pages/pages.module.js';

const PARSED = 'the options of ConsoleModule';

/** Calls the application's factory once, for both the console and the management server. */
@Module({})
class ConsoleOptionsModule {}

/**
 * Adds the web console to an application that imports `MicroclusterModule`.
 *
 * @example
 * \@Module({ imports: [ConsoleModule.forRoot({ address: ':8444' })] })
 * export class AdminModule {}
 */
@RunsOnWitness()
@Module({})
export class ConsoleModule {
  /**
   * Serves the console on the management server. Without an address, here or in the daemon's `management` settings,
   * the console is off.
   *
   * @example
   * ConsoleModule.forRoot({ address: ':8444', title: 'Acme Storage', logo: 'assets/logo.svg' })
   */
  static forRoot(options: ConsoleOptions = {}): DynamicModule {
    const { branding, management } = parseConsoleOptions(options);
    return consoleModule([MicroclusterModule.forManagement(management)], {
      provide: BRANDING,
      useValue: branding,
    });
  }

  /** Like {@link forRoot}, but a factory creates the options when the application starts. */
  static forRootAsync(options: AsyncModuleOptions<ConsoleOptions>): DynamicModule {
    const parsed = withAsyncOptions({ module: ConsoleOptionsModule, exports: [PARSED] }, options, {
      method: 'ConsoleModule.forRootAsync()',
      token: PARSED,
      parse: parseConsoleOptions,
    });
    const forManagement = MicroclusterModule.forManagementAsync({
      imports: [parsed],
      inject: [PARSED],
      useFactory: ({ management }: ParsedConsoleOptions) => management,
    });
    return consoleModule([parsed, forManagement], {
      provide: BRANDING,
      inject: [PARSED],
      useFactory: ({ branding }: ParsedConsoleOptions) => branding,
    });
  }
}

function consoleModule(
  imports: readonly DynamicModule[],
  branding: Provider<Branding>,
): DynamicModule {
  return {
    module: ConsoleModule,
    imports: [...imports, PagesModule],
    providers: [
      branding,
      AccessRoutes,
      ConsoleFiles,
      DataRoutes,
      DatabaseStateRoutes,
      HistoryFiles,
      HistoryRecorder,
      HistoryRoutes,
    ],
  };
}
