/** Creates the application of a member in the current process. */
import type { INestApplication, LoggerService } from '@nestjs/common';
import { stopRequests, type Routes } from '@microcluster/nest/testing-seam';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import type { AddressSource } from '../address-book.js';
import { ClusterTestingModuleBuilder, type TestDaemonArgs } from '../module/index.js';
import { adjustmentFor } from '../module/test-settings.js';
import type { MemberPlan } from './cluster-member.js';
import type { ConfigureApplication, MemberOverride } from './process/index.js';
import { resolveModule, type MemberModule } from './member-modules.js';

export interface ApplicationDeps {
  readonly plan: MemberPlan;
  readonly module: MemberModule;
  readonly logger: LoggerService;
  readonly addresses: AddressSource;
  readonly daemon: TestDaemonArgs;
  /** The addresses at which it connects to other members. Default: their real addresses. */
  readonly routes?: Routes | undefined;
  /** Called with the builder before the application is created. */
  readonly override?: MemberOverride | undefined;
  /** Called with the application before it is initialized. */
  readonly configure?: ConfigureApplication | undefined;
}

/**
 * Starts the application of a member.
 *
 * @param onStopRequest called when a client requests a shutdown. It must close the application.
 * @throws any error from the application, which is closed first
 */
export async function startApplication(
  deps: ApplicationDeps,
  onStopRequest: () => void,
): Promise<INestApplication> {
  const { plan, logger, addresses, daemon, routes, override, configure } = deps;
  const adjustment = adjustmentFor({
    stateDir: plan.stateDir,
    // Decide by the platform and not by what is installed, so that a missing engine fails on Linux.
    engine: process.platform === 'darwin' ? 'sqlite' : 'dqlite',
    logger,
    addresses,
    daemon,
    ...(routes !== undefined && { routes }),
  });
  const builder = new ClusterTestingModuleBuilder(
    { imports: [await resolveModule(deps.module, plan)] },
    { addresses, prepare: async () => ({ adjustment, dispose: async () => undefined }) },
  );
  override?.(builder, plan);
  const compiled = await builder.compile();
  const app = compiled.createNestApplication<NestFastifyApplication>();
  try {
    await configure?.(app);
    await app.init();
  } catch (error) {
    await app.close().catch(() => undefined);
    throw error;
  }
  stopRequests(app, onStopRequest);
  return app;
}
