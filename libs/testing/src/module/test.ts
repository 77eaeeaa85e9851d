/** A replacement for Nest's `Test`, for applications that import `MicroclusterModule`. */
import { isSqlite3Installed, pinnedEngineFiles } from '@microcluster/dqlite/internal';
import type { EngineName } from '@microcluster/nest';
import { ConsoleLogger, type LoggerService, type ModuleMetadata } from '@nestjs/common';
import type { TestingModuleOptions } from '@nestjs/testing';
import { AddressBook } from '../address-book.js';
import type { ConfigureApplication } from '../cluster/process/module-file.js';
import { makeTemporaryDirectory, removeTemporaryDirectory } from '../temporary-directory.js';
import type { BootstrapRequest } from './bootstrap.js';
import { adjustmentFor, type TestDaemonArgs } from './test-settings.js';
import { ClusterTestingModuleBuilder } from './testing-module-builder.js';

/** Nest's testing module options, plus those for the daemon. */
export interface TestingOptions extends TestingModuleOptions {
  /**
   * Bootstraps a one-member cluster during `app.init()`, so that the database is open. Default `false`: the daemon
   * waits for a bootstrap or join.
   */
  readonly bootstrap?: boolean | BootstrapRequest;
  /** Settings that override the application's settings and the test defaults. */
  readonly daemon?: TestDaemonArgs;
  /** The daemon's logger. Default: errors are logged to the console. */
  readonly logger?: LoggerService;
  /** Called with the application before it is initialized, like the `configure` option of `runDaemon`. */
  readonly configure?: ConfigureApplication;
}

/**
 * Creates testing modules. Import it instead of `Test` from `@nestjs/testing`, and use it in the same way. The daemon
 * runs in a temporary directory, which is removed when the application closes. It uses the embedded engine, or the pinned
 * engine if only that is installed.
 *
 * @example
 * const module = await Test.createTestingModule({ imports: [AppModule] }, { bootstrap: true })
 *   .overrideGuard(ApiKeyGuard)
 *   .useValue({ canActivate: () => true })
 *   .compile();
 * const app = module.createNestApplication();
 * await app.init();
 */
export class Test {
  static createTestingModule(
    metadata: ModuleMetadata,
    options: TestingOptions = {},
  ): ClusterTestingModuleBuilder {
    const { bootstrap = false, daemon = {}, logger: given, configure, ...nest } = options;
    // By default, log only errors, like the logger of Nest's testing module.
    const logger = given ?? new ConsoleLogger({ logLevels: ['error', 'fatal'] });
    const addresses = new AddressBook();
    return new ClusterTestingModuleBuilder(metadata, {
      nest,
      addresses,
      ...(configure !== undefined && { configure }),
      ...(bootstrap !== false && { bootstrap: bootstrap === true ? {} : bootstrap }),
      prepare: async () => {
        const stateDir = await makeTemporaryDirectory();
        return {
          adjustment: adjustmentFor({
            stateDir,
            engine: installedEngine(),
            logger,
            addresses,
            daemon,
          }),
          dispose: () => removeTemporaryDirectory(stateDir),
        };
      },
    });
  }
}

/** If neither is installed, the embedded engine's error says what to do, because it runs on every platform. */
function installedEngine(): EngineName {
  return !isSqlite3Installed() && pinnedEngineFiles('libdqlite.so.0').length > 0
    ? 'dqlite'
    : 'sqlite';
}
