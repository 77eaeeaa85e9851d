/** Serves the pages that the application declares with `@ConsolePage()`. */
import { MicroclusterModule, RunsOnWitness } from '@microcluster/nest';
import { Module } from '@nestjs/common';
import { DiscoveryModule } from '@nestjs/core';
import { DEFAULT_SCOPE } from './declaration.js';
import { PAGES_SERVED } from './decorators.js';
import { PageRegistry } from './page-registry.js';
import { PAGE_TIMEOUTS, PageRoutes, type PageTimeouts } from './page-routes.js';

const TIMEOUTS: PageTimeouts = { readMs: 10_000, actionMs: 60_000 };

@RunsOnWitness()
@Module({
  imports: [
    DiscoveryModule,
    MicroclusterModule.forManagement({
      scopes: {
        [DEFAULT_SCOPE]: {
          description: "Use the application's pages and actions that declare no scope of their own",
        },
      },
    }),
  ],
  providers: [
    PageRegistry,
    PageRoutes,
    { provide: PAGE_TIMEOUTS, useValue: TIMEOUTS },
    { provide: PAGES_SERVED, useValue: true },
  ],
  exports: [PageRegistry],
})
export class PagesModule {}
