/** The console's Nest module. */
import { MicroclusterModule, RunsOnWitness } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { AccessRoutes } from './access/access.routes.js';
import { BRANDING, parseConsoleOptions, type ConsoleOptions } from './console-options.js';
import { DataRoutes } from './data/data.routes.js';
import { DatabaseStateRoutes } from './data/database-state.routes.js';
import { ConsoleFiles } from './files/console-files.js';
import { HistoryFiles } from './history/history-files.js';
import { HistoryRecorder } from './history/history-recorder.js';
import { HistoryRoutes } from './history/history.routes.js';
import { PagesModule } from './pages/pages.module.js';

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
    return {
      module: ConsoleModule,
      imports: [MicroclusterModule.forManagement(management), PagesModule],
      providers: [
        { provide: BRANDING, useValue: branding },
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
}
